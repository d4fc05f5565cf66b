# For a Prometheus in the cluster, with the Secret synod-prometheus mounted at /etc/prometheus/synod.
# It finds every member, ready or not, through DNS, and needs no access to the Kubernetes API.
scrape_configs:
  - job_name: synod
    scrape_interval: 15s
    scheme: https
    tls_config:
      ca_file: /etc/prometheus/synod/members.crt
      cert_file: /etc/prometheus/synod/prometheus.crt
      key_file: /etc/prometheus/synod/prometheus.key
    dns_sd_configs:
      - names: [_https._tcp.synod.synod.svc]
    # The members' certificates do not contain the cluster's domain.
    relabel_configs:
      - source_labels: [__address__]
        regex: '(.+\.svc)\..+(:\d+)'
        replacement: $1$2
        target_label: __address__
  - job_name: synod-service-metrics
    metrics_path: /metrics/services
    scrape_interval: 15s
    scheme: https
    tls_config:
      ca_file: /etc/prometheus/synod/members.crt
      cert_file: /etc/prometheus/synod/prometheus.crt
      key_file: /etc/prometheus/synod/prometheus.key
    dns_sd_configs:
      - names: [_https._tcp.synod.synod.svc]
    relabel_configs:
      - source_labels: [__address__]
        regex: '(.+\.svc)\..+(:\d+)'
        replacement: $1$2
        target_label: __address__
