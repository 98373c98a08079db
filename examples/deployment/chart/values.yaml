# Build ../Dockerfile, and push it to a registry of yours.
image: dengine:0.7.0
# For the Job and a restore, which need DEngine 0.5.0 or later. Empty: the same image.
toolsImage: ""
imagePullPolicy: ""
imagePullSecrets: []

# The name of the StatefulSet and the Service, with which all other names begin. Empty: the release's name.
# Set it in a dependency, whose parent uses that name too. It cannot change later.
fullnameOverride: ""

# 3, 5 or 7. The first three form the cluster, and the others join it.
replicas: 3

# Each pod's volume. For a later change, see "Update" in ../README.md.
storage:
  size: 10Gi
  # Empty: the default class.
  className: ""

# Set a memory limit: a node takes its memory budget from it. See docs/operating/sizing.md.
resources: {}

# Any field of docs/reference/configuration.md that is no list, by section. The chart refuses the fields that it sets itself, such as cluster.db_root_dir.
settings:
  cluster:
    # The leader replaces a member that has come back with an empty volume for this long. 0 is never.
    replace_empty_after_secs: 60

tls:
  # Clients need a certificate of the authority. If you turn this off, turn logins on.
  mutual: true
  # Further names and IP addresses for the nodes' certificate, such as a load balancer's.
  hosts: []
  # A Secret of your own with ca.pem, node.pem and node-key.pem. Empty: the chart makes an authority and keeps it.
  # Argo CD and `helm template` need this value.
  secret: ""
  # That Secret's entries are named ca.crt, tls.crt and tls.key instead, as those of ../cert-manager.yaml are.
  standardNames: false

archive:
  # s3://BUCKET/PREFIX, or a directory in volumeMounts that all pods share. Empty: no archive.
  to: ""
  # A Secret whose entry archive.key is from `dengine backup key`. It encrypts the archive, and is the key for a restore.
  keySecret: ""
  # A new cluster waits if its archive has a later state than it would begin with. To begin anyway, give the lineage that the pods' logs name, in quotes.
  leaveBehind: ""

# The state with which a new cluster begins. It has no effect once the cluster has formed.
restore:
  # A file from `dengine snapshot save`, in volumeMounts that all pods share.
  file: ""
  # Or an archive. With neither, the cluster begins empty.
  from: ""
  # As the options of `dengine snapshot restore`. Without revision and at, it is the archive's last state.
  revision: 0
  at: ""
  # The lineage, in quotes.
  history: ""
  bumpRevision: 0

# The number of the pod on whose volume ../recover.yaml has run. That pod begins as the only voter, and the others join it. 0 is none.
recoveredNode: 0

metrics:
  # Make a PodMonitor for the Prometheus Operator, with these labels. The pods have prometheus.io annotations either way.
  podMonitor: false
  labels: {}

# An upgrade cannot change these.
ports:
  node: 9081
  # Health, metrics and the live page without keys, in clear text.
  monitoring: 8081

# The Service for clients. Empty type: ClusterIP. Add a load balancer's name to the nodes' certificate.
service:
  type: ""
  annotations: {}

clusterDomain: cluster.local

# An update stops a ready pod only when the others have been ready for this long. Keep it above the time for which DNS keeps a pod's old address, which is 30 s as a rule.
settleSeconds: 35

# Members are named as dengine-1.dengine-peers, which only their own namespace resolves. For a cluster that began with the template of 0.4.0.
shortNames: false

# For the container of the node and that of a restore, as Kubernetes spells them. Credentials for S3 go here.
env: []
envFrom: []
volumeMounts: []

# For the nodes' pods. The Job's pod gets nodeSelector and tolerations too.
volumes: []
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Beside your rules, the pods prefer different zones and different machines.
affinity: {}
# A constraint without a labelSelector counts this cluster's pods.
topologySpreadConstraints: []

# For all objects and pods. No value replaces the label "app", which is the selector.
commonLabels: {}

# For all pods and all containers. Each field replaces that of the chart, whose own fields meet the policy "restricted".
# An empty string takes a field out: fsGroup is 1654, and `fsGroup: ""` lets the platform choose the group.
podSecurityContext: {}
securityContext: {}

# The Job that replaces the pods.
job:
  # The Job fails after this time. 0: ten minutes and settleSeconds for each pod, and none for `helm install`.
  deadlineSeconds: 0
  # Empty: it requests 10m of CPU and 64Mi of memory, and is limited to 256Mi.
  resources: {}
  podAnnotations: {}
  podLabels: {}
