# For the Prometheus Operator.  Add the labels that your Prometheus selects with podMonitorSelector.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: synod
  labels: {app.kubernetes.io/name: synod}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
  podMetricsEndpoints:
    - port: https
      scheme: https
      path: /metrics
      interval: 15s
      tlsConfig:
        serverName: synod-client.synod.svc
        ca: {secret: {name: synod-prometheus, key: members.crt}}
        cert: {secret: {name: synod-prometheus, key: prometheus.crt}}
        keySecret: {name: synod-prometheus, key: prometheus.key}
      # A pod's address changes with every restart; its name does not.
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
    - port: https
      scheme: https
      path: /metrics/services
      interval: 15s
      tlsConfig:
        serverName: synod-client.synod.svc
        ca: {secret: {name: synod-prometheus, key: members.crt}}
        cert: {secret: {name: synod-prometheus, key: prometheus.crt}}
        keySecret: {name: synod-prometheus, key: prometheus.key}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {sourceLabels: [job], targetLabel: job, replacement: $1-service-metrics}
