apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
  labels: {app.kubernetes.io/name: synod}
spec:
  serviceName: synod
  replicas: 3
  # No member is ready without a quorum, so none may wait for another to start.  Updates still go one at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
  template:
    metadata:
      labels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # A pod waits for a node without another member.  Nothing would move it away from one later.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: synod, app.kubernetes.io/component: member}
      containers:
        - name: synod
          image: synod
          command: [synodd, -f, /config/synod.conf]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: DOMAIN, value: "synod.$(POD_NAMESPACE).svc"}
            - {name: SERVICE, value: "synod-client.$(POD_NAMESPACE).svc"}
            # `kubectl exec POD -- synod ...` uses the member's own certificate.
            - {name: SYNODD_CREDENTIALS_FILE, value: /tmp/credentials}
            - {name: SYNOD_CREDENTIALS, value: /tmp/credentials}
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: https, containerPort: 7480}
          # Allows 20 minutes to open or migrate the data.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 600
          # Does not depend on the quorum, which a restart would not bring back.
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Updates and drains stop the next pod as soon as this one is ready.  The delay must outlast the cluster's DNS
          # cache (30 s), so that clients find the new address.  minReadySeconds would not hold back a drain.
          readinessProbe:
            httpGet: {path: "/readyz?rollout", port: https, scheme: HTTPS}
            initialDelaySeconds: 40
            periodSeconds: 5
            timeoutSeconds: 4
            failureThreshold: 2
          # Updates and `kubectl delete pod` ignore the disruption budget, so the pod itself waits until it can be spared.
          # The timeout leaves the member 10 s of terminationGracePeriodSeconds to stop.
          lifecycle:
            preStop:
              exec:
                command:
                  - timeout
                  - "50"
                  - sh
                  - -c
                  - |
                    exec >/dev/null 2>&1
                    # Every node must drop the pod from synod-client before its ports close.
                    sleep 5
                    # If this read fails, the member is not part of a quorum.
                    while synod --timeout 5 stat /; do
                      if synod --timeout 2 --json status | grep -q '"more_may_fail":[1-9]'; then
                        # Pods that are told to stop together take turns.  Status 4 means that the node exists.
                        synod --timeout 5 create --ttl 10 /synod-stopping "$POD_NAME"
                        [ $? = 4 ] || break
                      fi
                      sleep 1
                    done
          # No CPU limit: throttling delays heartbeats.
          resources:
            requests: {cpu: 250m, memory: 384Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: synod}}
        # 288 is mode 0440.  Synod refuses a key that all users can read.
        - {name: tls, secret: {secretName: synod-members, defaultMode: 288}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
