# The default values of the chart 0.5.0. helm upgrade --reuse-values carries them through every upgrade, in place of newer defaults.
replicas: 3
image:
  repository: kingbus
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
upstream: []
replicaUser: repl
secretName: ""
readToken: false
tlsSecretName: ""
options: {}
storage:
  size: 100Gi
  className: ""
archiveClaim: ""
resources:
  requests:
    cpu: 500m
    memory: 384Mi
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
service:
  type: ClusterIP
  annotations: {}
mysqlAdvertise: ""
clusterDomain: cluster.local
listenAddress: 0.0.0.0
user: 999
group: 999
maintenance: false
