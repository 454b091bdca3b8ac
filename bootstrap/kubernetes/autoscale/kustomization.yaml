apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs: { app.kubernetes.io/name: kairos-light }
    includeSelectors: true
resources: [light-nodes.yaml, autoscaler.yaml]
images:
  - name: kairos-mesh
    newTag: latest
