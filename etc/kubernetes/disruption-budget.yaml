# Draining nodes evicts one member at a time, and none while another is not ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
  labels: {app.kubernetes.io/name: synod}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
