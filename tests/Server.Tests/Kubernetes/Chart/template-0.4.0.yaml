# Three nodes, dengine-1 to dengine-3, or five with replicas: 5. Clients connect to dengine:9081.
apiVersion: v1
kind: ConfigMap
metadata: { name: dengine }
data:
  # For the three pods that form the cluster.
  dengine.toml: |
    [cluster]
    # IPv6 and IPv4, or IPv4 alone on a machine without IPv6.
    listen_address = "[::]:9081"
    # Once the cluster has formed:
    # bootstrap = false
    initial_cluster = [
        { id = 1, address = "dengine-1.dengine-peers:9081" },
        { id = 2, address = "dengine-2.dengine-peers:9081" },
        { id = 3, address = "dengine-3.dengine-peers:9081" },
    ]

    [monitoring]
    prometheus_enabled = true
    prometheus_port = 8081

    [tls]
    enable_tls = true
    enable_mtls = true
    certificate_authority_root_path = "/etc/dengine-tls/ca.pem"
    server_certificate_path = "/etc/dengine-tls/node.pem"
    server_private_key_path = "/etc/dengine-tls/node-key.pem"
  # For the pods that join it later. They become voters when they have caught up.
  joining.toml: |
    [cluster]
    listen_address = "[::]:9081"
    initial_cluster = [
        { id = 1, address = "dengine-1.dengine-peers:9081" },
        { id = 2, address = "dengine-2.dengine-peers:9081" },
        { id = 3, address = "dengine-3.dengine-peers:9081" },
        { id = 4, address = "dengine-4.dengine-peers:9081", role = "learner", status = "promotable" },
        { id = 5, address = "dengine-5.dengine-peers:9081", role = "learner", status = "promotable" },
    ]

    [monitoring]
    prometheus_enabled = true
    prometheus_port = 8081

    [tls]
    enable_tls = true
    enable_mtls = true
    certificate_authority_root_path = "/etc/dengine-tls/ca.pem"
    server_certificate_path = "/etc/dengine-tls/node.pem"
    server_private_key_path = "/etc/dengine-tls/node-key.pem"
---
apiVersion: v1
kind: Service
metadata: { name: dengine-peers }
spec:
  clusterIP: None
  # A node becomes ready only after its peers have reached it.
  publishNotReadyAddresses: true
  selector: { app: dengine }
  ports: [{ name: node, port: 9081 }]
---
apiVersion: v1
kind: Service
metadata: { name: dengine }
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: dengine }
  ports: [{ name: node, port: 9081 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: dengine }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: dengine }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: dengine }
spec:
  serviceName: dengine-peers
  replicas: 3
  # A pod's ordinal is its node's number.
  ordinals: { start: 1 }
  # The first start needs all voters.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update may stop a second pod while one is not ready, whatever the disruption budget says. README.md shows how to update.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: dengine }
  template:
    metadata:
      labels: { app: dengine }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: dengine }
      containers:
        - name: dengine
          image: dengine:0.4.0
          env:
            - name: DENGINE__CLUSTER__NODE_ID
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - { name: CONFIG_PATH, value: "/etc/dengine/$(DENGINE__CLUSTER__NODE_ID).toml" }
            # For the command line in the pod.
            - { name: DENGINE_ENDPOINTS, value: "dengine-1.dengine-peers:9081,dengine-2.dengine-peers:9081,dengine-3.dengine-peers:9081" }
            - { name: DENGINE_CACERT, value: /etc/dengine-tls/ca.pem }
            - { name: DENGINE_CERT, value: /etc/dengine-tls/client.pem }
            - { name: DENGINE_KEY, value: /etc/dengine-tls/client-key.pem }
          ports:
            - { name: node, containerPort: 9081 }
            - { name: monitoring, containerPort: 8081 }
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 2
          # A large state takes time to read.
          startupProbe:
            httpGet: { path: /healthz, port: monitoring }
            periodSeconds: 2
            failureThreshold: 300
          # Not /readyz: a restart does not bring a lost majority back.
          livenessProbe:
            httpGet: { path: /healthz, port: monitoring }
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              # The pause lets the Service drop this pod. On SIGTERM the node hands leadership over by itself.
              sleep: { seconds: 3 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/dengine }
            - { name: config, mountPath: /etc/dengine }
            - { name: tls, mountPath: /etc/dengine-tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap:
            name: dengine
            items:
              - { key: dengine.toml, path: 1.toml }
              - { key: dengine.toml, path: 2.toml }
              - { key: dengine.toml, path: 3.toml }
              - { key: joining.toml, path: 4.toml }
              - { key: joining.toml, path: 5.toml }
        - { name: tls, secret: { secretName: dengine-tls, defaultMode: 0440 } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
