# Prometheus alerts for Synod.  Scrape the HTTP address of every member.  Use one job per ensemble,
# with "synod" in the job name, and for its services a second with "-service-metrics" appended:
#
#     scrape_configs:
#       - job_name: synod
#         static_configs:
#           - targets: [10.0.0.1:7480, 10.0.0.2:7480, 10.0.0.3:7480]
#       - job_name: synod-service-metrics
#         metrics_path: /metrics/services
#         static_configs:
#           - targets: [10.0.0.1:7480, 10.0.0.2:7480, 10.0.0.3:7480]
#     rule_files: [synod.rules.yml]
#
# docs/operating/alerts.md says what to do for each alert.
# synod.test.yml tests every alert: promtool test rules synod.test.yml
groups:
  - name: synod
    rules:
      - alert: SynodMemberDown
        expr: up{job=~".*synod.*", job!~".*-service-metrics"} == 0 or synod_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          next: "Run `synod status`. Restart the member, or replace it with `synod member replace`."

      - alert: SynodNoLeader
        expr: max by (job) (synod_has_leader) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader and cannot accept writes"
          next: "Run `synod status`. A majority of the voters must be running and able to reach each other."

      # While a member is down, every other one tolerates less, and SynodMemberDown says why.
      - alert: SynodVoterUnreachable
        expr: >-
          synod_member_tolerates < floor((synod_member_voters - 1) / 2)
          unless on (job) (up{job=~".*synod.*"} == 0 or synod_up == 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} tolerates only {{ $value }} more failures, although all members respond"
          next: "Run `synod doctor`, which names the link that is down or the voter that makes no progress. Stop no member."

      # A member that a majority contradicts stops at once, which fires SynodMemberDown instead.
      - alert: SynodStateHashMismatch
        expr: synod_state_hash_mismatches > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another member hold different data"
          next: "Start all voters, so that a majority can decide, and run `synod doctor`."

      # Members are scraped at different times, so compare with what was chosen a minute ago.
      - alert: SynodMemberLags
        expr: synod_member_applied < on (job) group_left () max by (job) (synod_member_chosen offset 1m)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than a minute behind"
          next: "Run `synod doctor`. The member's disk, CPU or network is too slow, or it is fetching a snapshot."

      - alert: SynodDiskNearlyFull
        expr: synod_disk_free_bytes < 4 * synod_disk_reserve_bytes
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk"
          next: "Free space on the data volume. Below space_reserve_bytes, the member rejects writes that add data."

      - alert: SynodSlowSyncs
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(synod_journal_sync_duration_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 journal sync latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          next: "Move the data directory to a faster or dedicated disk."

      - alert: SynodMemberSlow
        expr: avg_over_time(synod_is_slow[5m]) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is much slower than the other members"
          next: "Run `synod doctor`. It says whether the member's storage, its pauses or its links are the cause."

      - alert: SynodStalls
        expr: synod_member_longest_stall_seconds > 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stalled for {{ $value | humanizeDuration }} in the last five minutes"
          next: "Run `synod status`. The last column shows the cause."

      - alert: SynodCertificateEnds
        expr: (synod_member_certificate_ends > 0) - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          next: "Run `synod cert renew` and copy the new certificate to the member. No restart is needed."

      - alert: SynodClientCertificateExpires
        expr: min by (job, client) (synod_client_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of the client {{ $labels.client }} expires in {{ $value | humanizeDuration }}"
          next: "Run `synod doctor`, which names further clients. Run `synod cert renew`, and install the new files at the clients."

      # A new or renewed CA has to reach every client, which can take months.
      - alert: SynodCAExpires
        expr: min by (job) (synod_ca_expiry_timestamp_seconds) - time() < 180 * 86400
        labels: {severity: warning}
        annotations:
          summary: "a CA of {{ $labels.job }} expires in {{ $value | humanizeDuration }}"
          next: "Run `synod cert ls`, then `synod cert renew authority` or `synod cert rotate start`, and install the files on all members and clients."

      - alert: SynodClockDiffers
        expr: abs(synod_member_clock_seconds - timestamp(synod_member_clock_seconds)) > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of {{ $labels.instance }} and Prometheus are {{ $value | humanizeDuration }} apart"
          next: "Synchronize the clocks of all hosts with chrony or systemd-timesyncd."

      # Election timeouts start at 250 ms, and a heartbeat takes half of the round trip.
      - alert: SynodSlowLink
        expr: synod_member_round_trip_seconds > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} waits {{ $value | humanizeDuration }} for a round trip to {{ $labels.member }}"
          next: "Check the network and the load on both members. If this latency is normal, raise heartbeat_ms and election_timeout_min_ms."

      # Every member reports the same.  The range bridges the scrapes that fail during an election.
      # It applies only then, because the last sample of a stopped member would delay the alert.
      - alert: SynodServiceDown
        expr: >-
          (min by (job, service) (synod_service_down)
          or min by (job, service) (last_over_time(synod_service_down[2m]))) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "the service {{ $labels.service }} has no healthy instance"
          next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."

      # A program that crashes soon after each start is never down for long enough for SynodServiceDown.
      - alert: SynodServiceFlapping
        expr: max by (job, service) (changes(synod_service_down[10m])) > 4
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the service {{ $labels.service }} keeps losing its last healthy instance"
          next: "Read the log of its program, which may crash after each start. `synod service show` has the reason of a failed check."

      - alert: SynodServicesUnknown
        expr: max by (job) (up{job=~".*synod.*-service-metrics"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "no member answers the scrapes of {{ $labels.job }}, so no service is monitored"
          next: "Read the error on the targets page of Prometheus. These scrapes need a quorum, and the role from `synod role preset prometheus`."

      - alert: SynodTooManyServices
        expr: max by (job) (synod_services > 0.9 * synod_services_max)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} services are near or above the number that can be monitored"
          next: "Run `synod services`, and delete those that are gone with `synod service remove`."

      - alert: SynodInstancesSuspect
        expr: max by (job, service) (synod_member_suspects) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} instances of {{ $labels.service }} have stopped sending keepalives"
          next: "Run `synod service show`. Silent instances are kept in case the cause is a network partition."

      - alert: SynodChecksProtected
        expr: max by (job) (synod_checks_protected) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} health checks fell silent together, and their instances are kept"
          next: "Run `synod service show`. Silent instances are kept for an hour in case the cause is the network."

      - alert: SynodChecksUnconfirmed
        expr: synod_checks_unconfirmed > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} health checks fail on {{ $labels.instance }} but pass on another member"
          next: "Check this member's routes, firewall rules and name resolution, and compare its check_networks and check_ca with those of the others."

      - alert: SynodProblem
        expr: synod_has_problem == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem"
          next: "Run `synod status` for details."
