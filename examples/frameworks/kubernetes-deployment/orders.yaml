# An ordinary Deployment whose replicas form an ensemble through a bootstrap lease. The data is in memory only:
# jobs and other data are lost if all replicas stop. For durable data, use the StatefulSet in ../kubernetes, or the
# variant with an archive in ../kubernetes-archive.
#
# Create the members' secret first. The pods do not start without it:
#   kubectl create secret generic orders-coord --from-literal=secret="$(openssl rand -base64 32)"
#
# The pods create the Lease "orders" themselves. Do not manage the Lease with Helm or GitOps.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: orders-bootstrap-lease
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [orders]
    verbs: [get, update]
  # Kubernetes cannot restrict create to a resource name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: orders-bootstrap-lease
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: orders-bootstrap-lease
subjects:
  - kind: ServiceAccount
    name: orders
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector:
    app: orders
  ports:
    - name: http
      port: 80
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 3
  # Replace one pod at a time, and only after its successor has stayed ready for 30 s. A version that crashes soon
  # after its start then never replaces the majority of the pods.
  minReadySeconds: 30
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      serviceAccountName: orders
      automountServiceAccountToken: true
      # 10 s for the last requests, 22 s for coord.close(), and a margin.
      terminationGracePeriodSeconds: 35
      # Prefer one pod per node, so that a node failure leaves a majority running.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: orders
          matchLabelKeys: [pod-template-hash]
      # Prefer one pod per zone too. A second constraint would turn off all spreading on nodes without a zone label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app: orders
                matchLabelKeys: [pod-template-hash] # needs Kubernetes 1.31
      containers:
        - name: orders
          image: registry.example/orders:1
          command: [node, server.mjs]
          resources:
            limits: { memory: 512Mi }
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: COORD_SECRET
              valueFrom:
                secretKeyRef:
                  name: orders-coord
                  key: secret
          ports:
            - name: http
              containerPort: 8080
            - name: coord
              containerPort: 7400
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 2
            failureThreshold: 60
          # /live does not depend on a quorum. A restart after a lost quorum would destroy the surviving data.
          livenessProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
---
# Evict at most one pod at a time, because a node drain does not otherwise wait for replacement pods.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: orders
