# More nodes for a mesh that there is: every pod joins with a ticket of it (docs/operate/deploy.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../base]
