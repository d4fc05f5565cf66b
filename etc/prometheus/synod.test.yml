# promtool test rules synod.test.yml: each alert fires when it should, and only for the affected member.
rule_files: [synod.rules.yml]
evaluation_interval: 15s

tests:
  # A healthy ensemble under load, whose members are scraped at different times: no alert fires.
  - interval: 15s
    input_series:
      - {series: 'up{job="synod", instance="a"}', values: '1x40'}
      - {series: 'synod_up{job="synod", instance="a"}', values: '1x40'}
      - {series: 'synod_has_leader{job="synod", instance="a"}', values: '1x40'}
      - {series: 'synod_has_leader{job="synod", instance="b"}', values: '0x40'}
      - {series: 'synod_member_voters{job="synod", instance="a"}', values: '4x40'}
      - {series: 'synod_member_tolerates{job="synod", instance="a"}', values: '1x40'}
      - {series: 'synod_member_chosen{job="synod", instance="a"}', values: '300000+300000x40'}
      - {series: 'synod_member_applied{job="synod", instance="a"}', values: '300000+300000x40'}
      - {series: 'synod_member_applied{job="synod", instance="b"}', values: '0+300000x40'}
      - {series: 'synod_disk_free_bytes{job="synod", instance="a"}', values: '5e9x40'}
      - {series: 'synod_disk_reserve_bytes{job="synod", instance="a"}', values: '67108864x40'}
      - {series: 'synod_journal_sync_duration_seconds_bucket{job="synod", instance="a", le="0.003"}', values: '0+150x40'}
      - {series: 'synod_journal_sync_duration_seconds_bucket{job="synod", instance="a", le="+Inf"}', values: '0+150x40'}
      - {series: 'synod_is_slow{job="synod", instance="a"}', values: '0x32 1x7'}
      - {series: 'synod_member_longest_stall_seconds{job="synod", instance="a"}', values: '0.02x40'}
      - {series: 'synod_member_round_trip_seconds{job="synod", instance="a", member="b"}', values: '0.0005x40'}
      - {series: 'synod_member_certificate_ends{job="synod", instance="a"}', values: '2592000x40'}
      - {series: 'synod_member_certificate_ends{job="synod", instance="b"}', values: '0x40'}
      - {series: 'synod_client_certificate_expiry_timestamp_seconds{job="synod", instance="a", client="web"}', values: '2678400x40'}
      - {series: 'synod_ca_expiry_timestamp_seconds{job="synod", instance="a"}', values: '15638400x40'}
      - {series: 'synod_member_clock_seconds{job="synod", instance="a"}', values: '0.9+15x40'}
      - {series: 'synod_has_problem{job="synod", instance="a"}', values: '0x40'}
      - {series: 'synod_state_hash_mismatches{job="synod", instance="a"}', values: '0x38 1'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SynodMemberDown}
      - {eval_time: 10m, alertname: SynodNoLeader}
      - {eval_time: 10m, alertname: SynodVoterUnreachable}
      - {eval_time: 10m, alertname: SynodMemberLags}
      - {eval_time: 10m, alertname: SynodDiskNearlyFull}
      - {eval_time: 10m, alertname: SynodSlowSyncs}
      - {eval_time: 10m, alertname: SynodMemberSlow}
      - {eval_time: 10m, alertname: SynodStalls}
      - {eval_time: 10m, alertname: SynodCertificateEnds}
      - {eval_time: 10m, alertname: SynodClientCertificateExpires}
      - {eval_time: 10m, alertname: SynodCAExpires}
      - {eval_time: 10m, alertname: SynodClockDiffers}
      - {eval_time: 10m, alertname: SynodSlowLink}
      - {eval_time: 10m, alertname: SynodInstancesSuspect}
      - {eval_time: 10m, alertname: SynodChecksProtected}
      - {eval_time: 10m, alertname: SynodChecksUnconfirmed}
      - {eval_time: 10m, alertname: SynodProblem}
      - {eval_time: 10m, alertname: SynodStateHashMismatch}

  # Each failure, on member b or on the whole ensemble.
  - interval: 15s
    input_series:
      - {series: 'up{job="synod", instance="b"}', values: '0x40'}
      - {series: 'up{job="others", instance="x"}', values: '0x40'}
      - {series: 'synod_has_leader{job="synod", instance="a"}', values: '0x40'}
      - {series: 'synod_has_leader{job="synod-2", instance="z"}', values: '1x40'}
      - {series: 'synod_member_chosen{job="synod", instance="a"}', values: '1000+100x40'}
      - {series: 'synod_member_applied{job="synod", instance="a"}', values: '1000+100x40'}
      - {series: 'synod_member_applied{job="synod", instance="b"}', values: '1000x40'}
      - {series: 'synod_disk_free_bytes{job="synod", instance="b"}', values: '104857600x40'}
      - {series: 'synod_disk_reserve_bytes{job="synod", instance="b"}', values: '67108864x40'}
      - {series: 'synod_journal_sync_duration_seconds_bucket{job="synod", instance="b", le="0.06"}', values: '0x40'}
      - {series: 'synod_journal_sync_duration_seconds_bucket{job="synod", instance="b", le="0.1"}', values: '0+150x40'}
      - {series: 'synod_journal_sync_duration_seconds_bucket{job="synod", instance="b", le="+Inf"}', values: '0+150x40'}
      - {series: 'synod_is_slow{job="synod", instance="b"}', values: '1x36 0 1x2'}
      - {series: 'synod_member_longest_stall_seconds{job="synod", instance="b"}', values: '1.5x40'}
      - {series: 'synod_member_round_trip_seconds{job="synod", instance="b", member="a"}', values: '0.15x40'}
      - {series: 'synod_member_round_trip_seconds{job="synod", instance="b", member="c"}', values: '0.02x40'}
      - {series: 'synod_member_suspects{job="synod", instance="a", service="/services/web"}', values: '3x40'}
      - {series: 'synod_member_suspects{job="synod", instance="b", service="/services/web"}', values: '3x40'}
      - {series: 'synod_member_certificate_ends{job="synod", instance="b"}', values: '87000x40'}
      - {series: 'synod_client_certificate_expiry_timestamp_seconds{job="synod", instance="a", client="billing"}', values: '2506200x40'}
      - {series: 'synod_client_certificate_expiry_timestamp_seconds{job="synod", instance="b", client="billing"}', values: '2506200x40'}
      - {series: 'synod_ca_expiry_timestamp_seconds{job="synod", instance="a"}', values: '315360000x40'}
      - {series: 'synod_ca_expiry_timestamp_seconds{job="synod", instance="b"}', values: '15466200x40'}
      - {series: 'synod_member_clock_seconds{job="synod", instance="a"}', values: '0.9+15x40'}
      - {series: 'synod_member_clock_seconds{job="synod", instance="b"}', values: '90+15x40'}
      - {series: 'synod_checks_protected{job="synod", instance="a"}', values: '4x40'}
      - {series: 'synod_checks_protected{job="synod", instance="b"}', values: '4x40'}
      - {series: 'synod_checks_unconfirmed{job="synod", instance="a"}', values: '0x40'}
      - {series: 'synod_checks_unconfirmed{job="synod", instance="b"}', values: '2x40'}
      - {series: 'synod_has_problem{job="synod", instance="b"}', values: '1x40'}
      - {series: 'synod_state_hash_mismatches{job="synod", instance="b"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 10m
        alertname: SynodMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b is not responding
              next: "Run `synod status`. Restart the member, or replace it with `synod member replace`."
      - eval_time: 10m
        alertname: SynodNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: synod}
            exp_annotations:
              summary: "synod has no leader and cannot accept writes"
              next: "Run `synod status`. A majority of the voters must be running and able to reach each other."
      - eval_time: 10m
        alertname: SynodMemberLags
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b is more than a minute behind
              next: "Run `synod doctor`. The member's disk, CPU or network is too slow, or it is fetching a snapshot."
      - eval_time: 10m
        alertname: SynodDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b has 100MiB left on its disk
              next: "Free space on the data volume. Below space_reserve_bytes, the member rejects writes that add data."
      - eval_time: 10m
        alertname: SynodSlowSyncs
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: p99 journal sync latency is 99.6ms on b
              next: "Move the data directory to a faster or dedicated disk."
      - eval_time: 10m
        alertname: SynodMemberSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b is much slower than the other members
              next: "Run `synod doctor`. It says whether the member's storage, its pauses or its links are the cause."
      - eval_time: 10m
        alertname: SynodStalls
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b stalled for 1.5s in the last five minutes
              next: "Run `synod status`. The last column shows the cause."
      - eval_time: 10m
        alertname: SynodCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: the certificate of b expires in 1d 0h 0m 0s
              next: "Run `synod cert renew` and copy the new certificate to the member. No restart is needed."
      - eval_time: 10m
        alertname: SynodClientCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, client: billing}
            exp_annotations:
              summary: the certificate of the client billing expires in 29d 0h 0m 0s
              next: "Run `synod doctor`, which names further clients. Run `synod cert renew`, and install the new files at the clients."
      - eval_time: 10m
        alertname: SynodCAExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: synod}
            exp_annotations:
              summary: a CA of synod expires in 179d 0h 0m 0s
              next: "Run `synod cert ls`, then `synod cert renew authority` or `synod cert rotate start`, and install the files on all members and clients."
      - eval_time: 10m
        alertname: SynodClockDiffers
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: the clocks of b and Prometheus are 1m 30s apart
              next: "Synchronize the clocks of all hosts with chrony or systemd-timesyncd."
      - eval_time: 10m
        alertname: SynodSlowLink
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b, member: a}
            exp_annotations:
              summary: b waits 150ms for a round trip to a
              next: "Check the network and the load on both members. If this latency is normal, raise heartbeat_ms and election_timeout_min_ms."
      - eval_time: 10m
        alertname: SynodInstancesSuspect
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, service: /services/web}
            exp_annotations:
              summary: 3 instances of /services/web have stopped sending keepalives
              next: "Run `synod service show`. Silent instances are kept in case the cause is a network partition."
      - eval_time: 10m
        alertname: SynodChecksProtected
        exp_alerts:
          - exp_labels: {severity: warning, job: synod}
            exp_annotations:
              summary: 4 health checks fell silent together, and their instances are kept
              next: "Run `synod service show`. Silent instances are kept for an hour in case the cause is the network."
      - eval_time: 10m
        alertname: SynodChecksUnconfirmed
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: 2 health checks fail on b but pass on another member
              next: "Check this member's routes, firewall rules and name resolution, and compare its check_networks and check_ca with those of the others."
      - eval_time: 10m
        alertname: SynodProblem
        exp_alerts:
          - exp_labels: {severity: warning, job: synod, instance: b}
            exp_annotations:
              summary: b reports a problem
              next: "Run `synod status` for details."
      - eval_time: 10m
        alertname: SynodStateHashMismatch
        exp_alerts:
          - exp_labels: {severity: critical, job: synod, instance: b}
            exp_annotations:
              summary: b and another member hold different data
              next: "Start all voters, so that a majority can decide, and run `synod doctor`."

  # A follower lacks a link.  In the second ensemble the cause is a member that is down, which has its own alert.
  - interval: 15s
    input_series:
      - {series: 'up{job="synod", instance="b"}', values: '1x40'}
      - {series: 'synod_member_voters{job="synod", instance="b"}', values: '3x40'}
      - {series: 'synod_member_tolerates{job="synod", instance="b"}', values: '0x40'}
      - {series: 'up{job="synod-2", instance="z"}', values: '0x40'}
      - {series: 'synod_member_voters{job="synod-2", instance="y"}', values: '3x40'}
      - {series: 'synod_member_tolerates{job="synod-2", instance="y"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 2m
        alertname: SynodVoterUnreachable
        exp_alerts:
          - exp_labels: {job: synod, instance: b, severity: warning}
            exp_annotations:
              summary: "b tolerates only 0 more failures, although all members respond"
              next: "Run `synod doctor`, which names the link that is down or the voter that makes no progress. Stop no member."

  # Services in normal operation: one is stopped in order and collected, one restarts its only instance,
  # and one had a short outage whose end the stopped member b has missed.
  - interval: 15s
    input_series:
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="steady"}', values: '0x40'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="stopped"}', values: '0x4 1x2 0x4 stale'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="restarted"}', values: '0x4 1x6 0x30'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="missed"}', values: '0x4 1x4 0x30'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="b", service="missed"}', values: '0x4 1x4 stale'}
    alert_rule_test:
      - {eval_time: 2m45s, alertname: SynodServiceDown}
      - {eval_time: 3m15s, alertname: SynodServiceDown}
      - {eval_time: 4m, alertname: SynodServiceDown}
      - {eval_time: 10m, alertname: SynodServiceDown}

  # A crashed service raises one alert.  That outlasts an election in which no member answers and the
  # loss of member b, and ends with a healthy instance.
  - interval: 15s
    input_series:
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="pay"}', values: '0x3 1x19 stale _x3 1x214 0x10'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="b", service="pay"}', values: '0x3 1x19 stale'}
    alert_rule_test:
      - {eval_time: 2m45s, alertname: SynodServiceDown}
      - eval_time: 3m
        alertname: SynodServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay has no healthy instance
              next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."
      - eval_time: 6m45s
        alertname: SynodServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay has no healthy instance
              next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."
      - eval_time: 1h
        alertname: SynodServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay has no healthy instance
              next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."
      - {eval_time: 61m30s, alertname: SynodServiceDown}

  # A host fails with member b and the only instance of a service.  The last sample of b does not delay the alert.
  - interval: 15s
    input_series:
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="pay"}', values: '0x3 1x30'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="b", service="pay"}', values: '0x3 stale'}
    alert_rule_test:
      - eval_time: 3m
        alertname: SynodServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay has no healthy instance
              next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."

  # A program that crashes after each start raises an alert.  Two deployments of a single instance do not.
  - interval: 15s
    input_series:
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="pay"}', values: '0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0 1x6 0x50'}
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="deployed"}', values: '0 1 0 1 0x24 1 0 1 0x100'}
    alert_rule_test:
      - {eval_time: 15m30s, alertname: SynodServiceDown}
      - {eval_time: 16m, alertname: SynodServiceFlapping}
      - eval_time: 22m
        alertname: SynodServiceFlapping
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay keeps losing its last healthy instance
              next: "Read the log of its program, which may crash after each start. `synod service show` has the reason of a failed check."
      - {eval_time: 32m, alertname: SynodServiceFlapping}

  # A new Prometheus finds a service that was lost earlier, until an operator removes it.
  - interval: 15s
    input_series:
      - {series: 'synod_service_down{job="synod-service-metrics", instance="a", service="pay"}', values: '1x20 stale'}
    alert_rule_test:
      - eval_time: 2m
        alertname: SynodServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: synod-service-metrics, service: pay}
            exp_annotations:
              summary: the service pay has no healthy instance
              next: "Run `synod service show` and start or repair its instances. If the service is gone for good, run `synod service remove`."
      - {eval_time: 7m15s, alertname: SynodServiceDown}

  # Only if no member answers are the services unknown, and that is no failure of a member.
  - interval: 15s
    input_series:
      - {series: 'up{job="synod-service-metrics", instance="a"}', values: '0x40'}
      - {series: 'up{job="synod-service-metrics", instance="b"}', values: '0x40'}
      - {series: 'up{job="synod-2-service-metrics", instance="y"}', values: '0x40'}
      - {series: 'up{job="synod-2-service-metrics", instance="z"}', values: '1x40'}
      - {series: 'synod_services{job="synod-2-service-metrics", instance="z"}', values: '19000x40'}
      - {series: 'synod_services_max{job="synod-2-service-metrics", instance="z"}', values: '20000x40'}
      - {series: 'synod_services{job="synod-3-service-metrics", instance="x"}', values: '10000x40'}
      - {series: 'synod_services_max{job="synod-3-service-metrics", instance="x"}', values: '20000x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SynodMemberDown}
      - {eval_time: 4m, alertname: SynodServicesUnknown}
      - eval_time: 10m
        alertname: SynodServicesUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-service-metrics}
            exp_annotations:
              summary: no member answers the scrapes of synod-service-metrics, so no service is monitored
              next: "Read the error on the targets page of Prometheus. These scrapes need a quorum, and the role from `synod role preset prometheus`."
      - eval_time: 10m
        alertname: SynodTooManyServices
        exp_alerts:
          - exp_labels: {severity: warning, job: synod-2-service-metrics}
            exp_annotations:
              summary: 19000 services are near or above the number that can be monitored
              next: "Run `synod services`, and delete those that are gone with `synod service remove`."
