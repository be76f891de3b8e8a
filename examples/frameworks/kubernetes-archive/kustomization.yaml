# Adds the archive's settings to a copy of ../kubernetes-deployment/orders.yaml. See README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - orders.yaml
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: orders
      spec:
        template:
          spec:
            # 10 s for the last requests, 5 s for running work, 30 s for the archive, and a margin.
            terminationGracePeriodSeconds: 50
            containers:
              - name: orders
                env:
                  - name: DATABASE_URL
                    valueFrom:
                      secretKeyRef:
                        name: orders-archive
                        key: url
