# Omits the namespace and the claim for backups from the output, so that Kustomize neither changes nor deletes them.
# They stay in namespace.yaml and backup.yaml: a user's kustomization.yaml without this component must still render them.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Namespace}
    patch: '{$patch: delete, apiVersion: v1, kind: Namespace, metadata: {name: synod}}'
  - target: {kind: PersistentVolumeClaim, name: synod-backups}
    patch: '{$patch: delete, apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: synod-backups}}'
