# A three-member ensemble with TLS and access control.  docs/operating/kubernetes.md describes how to create ensemble/.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: synod

images:
  - name: synod
    newName: registry.example.org/synod
    newTag: 0.11.0

# Run `synod member add` or `synod member remove` before you change this.
replicas:
  - name: synod
    count: 3

# Omits the namespace and the claim for backups, so that `kubectl delete -k` keeps all data.
# WARNING: before you add this line to an existing installation, read "Kubernetes manifests" in
# docs/operating/older-releases.md.  A tool that prunes can otherwise delete both objects, with all data.
components: [optional/keep-data]

resources:
  - namespace.yaml
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  - backup.yaml

# The name of the ConfigMap changes with its contents, which restarts the members one at a time.
configMapGenerator:
  - name: synod
    files: [synod.conf]

# The Secrets keep their names, because certificates are reloaded without a restart.
secretGenerator:
  - name: synod-members
    options: {disableNameSuffixHash: true}
    files:
      - ensemble/synod-0/members.crt
      - ensemble/synod-0/clients.crt
      - ensemble/synod-0/synod-0.crt
      - ensemble/synod-0/synod-0.key
      - ensemble/synod-1/synod-1.crt
      - ensemble/synod-1/synod-1.key
      - ensemble/synod-2/synod-2.crt
      - ensemble/synod-2/synod-2.key
      #- ensemble/synod-3/synod-3.crt
      #- ensemble/synod-3/synod-3.key
      #- ensemble/synod-4/synod-4.crt
      #- ensemble/synod-4/synod-4.key
  - name: synod-backup
    options: {disableNameSuffixHash: true}
    files:
      - ensemble/backup/credentials
      - ensemble/backup/members.crt
      - ensemble/backup/backup.crt
      - ensemble/backup/backup.key
