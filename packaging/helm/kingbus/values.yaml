# docs/guides/kubernetes.md explains how to install and change a cluster.

# The number of nodes, 1 to 9. Three tolerate one failure, and five tolerate two. Change it with helm upgrade.
replicas: 3

# The image of packaging/Dockerfile. The default tag is the release of the chart.
image:
  repository: kingbus
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The MySQL servers to read from, as mysql://repl@db1:3306, and the first user for replicas. Both apply only to a new cluster.
upstream: []
replicaUser: repl

# The Secret with the keys secret, token, replica-password and upstream-password. The default is the name of the StatefulSet.
# All its keys are files in /run/kingbus/secrets.
secretName: ""
# Whether this Secret also has the key read-token, for clients that may only read.
readToken: false
# The Secret with tls.crt, tls.key and ca.crt. The default is the name of the StatefulSet with -tls.
tlsSecretName: ""

# More options of kingbus-node, as in its configuration file. A change restarts the nodes, one at a time. For example:
#   retain-bytes: 80GiB
#   log-format: json
options: {}

# The cluster configuration (docs/reference/cluster-file.md), without nodes, token-file and tls-ca. A Job applies it after each install and upgrade.
# File names in it are keys of the Secret. With prune, the Job also removes servers and users that are not listed.
cluster: {}
prune: false

# A Service that routes to the primary among cluster.servers, through HAProxy 2.6 or newer.
primary:
  enabled: false
  image: haproxy:3.0
  replicas: 2
  # For each pod.
  maxConnections: 4000
  # The default is as for helpers.
  resources: {}
  service:
    type: ClusterIP
    annotations: {}

# The failover hook: the text of a script, or your ConfigMap with the key hook. hookRequired sets --failover-hook-required.
hook: ""
hookConfigMap: ""
hookRequired: false

# The account of the nodes, for example with a role for S3. automount gives a hook the token for the API of Kubernetes.
serviceAccount:
  create: false
  name: ""
  annotations: {}
  automount: false

# If true, there is no updater and no Role. After an upgrade, you then delete the pods yourself.
manualUpdates: false

# The volume of each node. A new cluster keeps a log of three quarters of its space, unless options has retain-bytes or retain-age.
# The manual has the steps to enlarge it.
storage:
  size: 100Gi
  className: ""

# A PersistentVolumeClaim that all nodes mount at /mnt/archive, for an archive in a directory. It needs the access mode ReadWriteMany.
archiveClaim: ""

resources:
  requests:
    cpu: 500m
    memory: 384Mi

# required: never two nodes on one host. preferred: only if there are too few hosts.
antiAffinity: required

# For all pods. commonLabels are also on all other objects.
nodeSelector: {}
tolerations: []
priorityClassName: ""
commonLabels: {}

# For the pods of the nodes, in the formats of Kubernetes.
podAnnotations: {}
podLabels: {}
nodeAffinity: {}
topologySpreadConstraints: []
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
extraContainers: []

# For the pods of the Jobs, the updater and HAProxy. By default each requests 50m and 64Mi, and is limited to one core and 256Mi.
helpers:
  resources: {}
  podAnnotations: {}
  podLabels: {}

# For the Prometheus Operator. It needs readToken.
podMonitor:
  enabled: false
  labels: {}

# The Service for replicas.
service:
  type: ClusterIP
  annotations: {}

# If true, the Service for the HTTP API also responds without quorum. It then also routes to pods that are down.
adminService:
  publishNotReadyAddresses: false

# The address of each node for MySQL servers outside Kubernetes, such as $(POD_NAME).kingbus.example.com:3307. Each such name must resolve to
# its pod. The default is the name of the pod, which only works inside Kubernetes.
mysqlAdvertise: ""

clusterDomain: cluster.local
# Use "[::]" if the pods have IPv6 addresses.
listenAddress: 0.0.0.0

# The UID and GID of the user kingbus in the image.
user: 999
group: 999

# If true, pods start without kingbus-node, so that kingbus-ctl recover can use their data directories.
maintenance: false
