# Create the members' secret first. The pods do not start without it:
#   kubectl create secret generic orders-coord --from-literal=secret="$(openssl rand -base64 32)"

# Gives each pod a stable DNS name: orders-0.orders-members and so on.
apiVersion: v1
kind: Service
metadata:
  name: orders-members
spec:
  clusterIP: None
  # Publish unready pods, because no member becomes ready until a quorum has connected.
  publishNotReadyAddresses: true
  selector:
    app: orders
  ports:
    - name: coord
      port: 7400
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
kind: StatefulSet
metadata:
  name: orders
spec:
  serviceName: orders-members
  replicas: 3
  # Start all pods at once, because the founders wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      terminationGracePeriodSeconds: 30
      # Prefer one pod per node, so that a node failure leaves a majority running.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: orders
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
      containers:
        - name: orders
          image: registry.example/orders:1
          command: [node, server.mjs]
          resources:
            limits: { memory: 512Mi }
          env:
            - name: COORD_SERVICE
              value: orders-members
            - name: COORD_REPLICAS
              value: "3"
            - name: COORD_DIR
              value: /data/coord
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
          livenessProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
          # Delay the shutdown until the other pods form a quorum without this pod.
          lifecycle:
            preStop:
              httpGet: { path: "/can-stop?wait=20", port: http }
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
---
# Evict at most one pod at a time, so that the other two keep a quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: orders
