# A patch for trials: members may share a node, whose loss then stops the ensemble.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
spec:
  template:
    spec:
      affinity: null
