# A patch for the StatefulSet: the pods mount their volumes but run no member, so that you can restore or recover.
# `kubectl apply -k .` undoes it.
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: synod
          command: [sleep, 365d]
          lifecycle: null
          startupProbe: null
          livenessProbe: null
          readinessProbe: null
