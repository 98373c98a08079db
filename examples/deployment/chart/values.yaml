# Build the image from ../Dockerfile, and push it to your own registry.
image: dengine:0.9.0
# The image for the Jobs and for restores, which require DEngine 0.5.0 or later. If empty, `image` is used.
# The certificate Job (Argo CD and `helm template` only) requires 0.7.0 or later. If this value is empty and `image` has the tag 0.5.0 or 0.6.0,
# that Job uses this chart's version as the tag, so push that image first.
toolsImage: ""
imagePullPolicy: ""
imagePullSecrets: []

# The name of the StatefulSet and the Service, and the prefix of all other object names. If empty, the release name is used.
# Set it if this chart is a dependency, because the parent chart also uses the release name. It cannot be changed after installation.
fullnameOverride: ""

# The number of nodes: 3, 5 or 7. The first three bootstrap the cluster, and the others join it.
replicas: 3

# The persistent volume of each pod. To resize it later, see "Update" in ../README.md.
storage:
  size: 10Gi
  # If empty, the default storage class is used.
  className: ""

# Set a memory limit, because each node derives its memory budget from it. See docs/operating/sizing.md.
resources: {}

# DEngine settings, grouped by section. You can use any setting in docs/reference/configuration.md.
# The chart rejects the settings that it manages, such as cluster.db_root_dir.
settings:
  cluster:
    # The leader automatically replaces a member that has been running with an empty volume for this many seconds. 0 disables replacement.
    replace_empty_after_secs: 60

tls:
  # Requires clients to present a certificate from the cluster's certificate authority (CA). If false, a client needs either one or authentication.
  mutual: true
  # Additional DNS names and IP addresses for the node certificate, such as those of a load balancer.
  hosts: []
  # The name of an existing Secret that contains ca.pem, node.pem and node-key.pem. If empty, the chart creates a CA and reuses it on upgrades.
  secret: ""
  # Set to true if the Secret's keys are named ca.crt, tls.crt and tls.key instead, as with ../cert-manager.yaml.
  standardNames: false

archive:
  # The location of the archive (continuous backup): s3://BUCKET/PREFIX, or a directory in volumeMounts that all pods share. If empty, the archive is disabled.
  to: ""
  # The name of a Secret whose archive.key entry was created by `dengine backup key`. The key encrypts the archive, and decrypts it during a restore.
  keySecret: ""
  # A new cluster waits if its archive contains a newer state than the cluster would start with.
  # To start anyway, set this to the lineage shown in the pods' logs, in quotes.
  leaveBehind: ""

# The backup to restore into a new cluster. These values have no effect once the cluster has formed.
restore:
  # A file created by `dengine snapshot save`, on a volume in volumeMounts that all pods share.
  file: ""
  # An archive to restore from instead of a file. If neither is set, the cluster starts empty.
  from: ""
  # These values match the options of `dengine snapshot restore`. If neither `revision` nor `at` is set, the archive's latest state is restored.
  revision: 0
  at: ""
  # The lineage to restore, in quotes.
  history: ""
  bumpRevision: 0

# The ordinal of the pod whose volume you recovered with ../recover.yaml, or 0 for none. That pod starts as the only voter, and the others join it.
recoveredNode: 0

metrics:
  # Creates a PodMonitor for the Prometheus Operator, with the labels below. The pods always have prometheus.io annotations.
  podMonitor: false
  labels: {}

# The ports cannot be changed after installation.
ports:
  node: 9081
  # Serves health checks, metrics and the web UI (without access to keys). This port does not use TLS.
  monitoring: 8081

# The Service that clients connect to. If `type` is empty, it is ClusterIP. If you use a load balancer, add its name to the node certificate.
service:
  type: ""
  annotations: {}

clusterDomain: cluster.local

# An update stops a ready pod only after all other pods have been ready for this many seconds.
# Keep it longer than the time for which DNS caches a pod's old address, which is usually 30 s.
settleSeconds: 35

# Uses short member addresses such as dengine-1.dengine-peers, which resolve only within the namespace.
# Set this for a cluster that was created from the 0.4.0 template.
shortNames: false

# Added to the node container and the restore container, in standard Kubernetes syntax. Provide S3 credentials here.
env: []
envFrom: []
volumeMounts: []

# Applied to the node pods. nodeSelector and tolerations also apply to the Jobs' pods.
volumes: []
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# In addition to your rules, the pods prefer different zones and different machines.
affinity: {}
# A constraint without a labelSelector selects this cluster's pods.
topologySpreadConstraints: []

# Added to all objects and pods. No value can override the "app" label, because it is the selector.
commonLabels: {}

# Applied to all pods and containers. Each field overrides the chart's default. The defaults meet the "restricted" Pod Security Standard.
# An empty string removes a field. For example, fsGroup defaults to 1654, and `fsGroup: ""` lets the platform choose the group.
podSecurityContext: {}
securityContext: {}

# The rollout Job, which replaces outdated pods one at a time. All values except deadlineSeconds also apply to the certificate Job.
job:
  # The Job fails after this many seconds. If 0, the deadline is ten minutes plus settleSeconds per pod, and `helm install` has no deadline.
  deadlineSeconds: 0
  # If empty, the Job requests 10m of CPU and 64Mi of memory, and has a memory limit of 256Mi.
  resources: {}
  podAnnotations: {}
  podLabels: {}
