# A patch for a Job made from the backup CronJob: its pod only mounts the backups, so that you can copy them.
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: backup
          command: [sleep, 1h]
