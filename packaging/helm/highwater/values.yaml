# docs/kubernetes.md explains these values, and values.schema.json validates them.

image:
  # Required. Build the image from the Containerfile and push it to your registry.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of existing Secrets.
  pullSecrets: []

# Number of pods. Every pod is a broker, and its ordinal is its node ID.
# Drain a broker before you remove it.
replicas: 3
# Number of pods that are also controllers: 1, 3 or 5. It cannot be changed after installation.
voters: 3

# The volume of each pod. Kubernetes does not let an upgrade change these values.
storage:
  size: 100Gi
  # Defaults to the cluster's default storage class.
  className: ""

# Broker settings, as in server.properties. They are stored in the pod template, so pass passwords
# through extraEnv instead. default.replication.factor defaults to 3, or to 1 with one voter.
config:
  # Applies only to a new cluster. Change it later with "highwater config set brokers".
  highwater.balancer.mode: full

# Encrypts all listeners.
tls:
  # Name of an existing Secret. TLS is disabled if it is empty.
  secretName: ""
  # The Secret's key for the private key and the certificate chain, in one PEM file.
  keyStore: tls-combined.pem
  # The Secret's key for the CA certificates.
  trustStore: ca.crt

# Requires SCRAM-SHA-512 on all listeners, and enforces ACLs.
sasl:
  # Name of an existing Secret with the key "password". SASL is disabled if it is empty.
  secretName: ""
  # The super user with which the nodes authenticate to each other.
  username: node
  # Names of additional super users.
  superUsers: []

# Sets broker.rack from a label of the pod.
rack:
  enabled: false
  # Kubernetes 1.35 and later copy this label from the node to the pod.
  label: topology.kubernetes.io/zone

# Creates a Service for each broker, for clients outside Kubernetes.
external:
  enabled: false
  # NodePort or LoadBalancer.
  type: NodePort
  # The host name that clients connect to. "{id}" stands for the node ID.
  # With NodePort, it defaults to the IP address of the pod's Kubernetes node.
  host: ""
  # With NodePort, the port of broker 0. The other brokers use the following ports.
  firstNodePort: 31090
  # Annotations of each Service. "{id}" stands for the node ID.
  annotations: {}
  # Permits external access without TLS and SASL, which gives every client full access.
  allowInsecure: false

# Creates a PodMonitor for the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}

# "required" never puts two pods on one Kubernetes node. Use "preferred" only for testing.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Brokers read through the page cache, which counts towards a memory limit.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# Minimum time from a pod's start until it is ready and the next pod may stop. It must cover the
# time for which the cluster's DNS caches the previous address of a pod.
readinessDelaySeconds: 30
# Time for which a deleted pod keeps running while "highwater cluster can-stop" answers no. It then
# stops anyway. 0 disables the check.
stopWaitSeconds: 600
# Additional time for the last check, and for the broker to transfer its leaderships and flush its
# logs.
shutdownSeconds: 150
clusterDomain: cluster.local

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # The default policy changes the owner of every file at each start.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
# Additional variables. KAFKA_NUM_PARTITIONS sets num.partitions, and so on.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
