# A mesh of its own: the first pod founds it, the others join with a ticket of it (docs/operate/deploy.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../base]
patches:
  - target: { kind: StatefulSet, name: kairos }
    patch: |
      - { op: replace, path: /spec/template/spec/containers/0/env/1, value: { name: FOUNDER, value: kairos-0 } }
