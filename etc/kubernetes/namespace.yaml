# This sets no label, because other applications may share the namespace.
apiVersion: v1
kind: Namespace
metadata:
  name: synod
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
