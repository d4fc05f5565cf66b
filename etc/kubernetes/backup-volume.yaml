# The volume needs room for one backup more than are kept.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: synod-backups
  labels: {app.kubernetes.io/name: synod}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
