# Gives each member a stable host name.  Members must find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: synod
  labels: {app.kubernetes.io/name: synod}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
  ports:
    - {name: client, port: 7400, targetPort: client}
    - {name: peer, port: 7401, targetPort: peer}
    - {name: https, port: 7480, targetPort: https}
---
# One address for all members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: synod-client
  labels: {app.kubernetes.io/name: synod}
spec:
  selector: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
  ports:
    - {name: client, port: 7400, targetPort: client}
    - {name: https, port: 7480, targetPort: https}
