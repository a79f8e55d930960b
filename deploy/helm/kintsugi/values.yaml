# See docs/how-to/deploy-a-cluster.md.
replicas: 3

image:
  # Build it from deploy/Dockerfile and push it to your registry.
  repository: kintsugi
  tag: ""
  pullPolicy: IfNotPresent

secrets:
  # A Secret with the keys cluster.key, admin.token, s3.access and s3.secret, and with postgres.uri
  # unless cloudnativepg is enabled.
  settings: kintsugi
  # A Secret with ca.pem, node.pem and node.key from `kintsugi certs`.
  bus: kintsugi-bus
  # A Secret of type kubernetes.io/tls for the client ports.
  tls: kintsugi-tls

# Runs the database under CloudNativePG. Install its operator first, version 1.28 or later.
cloudnativepg:
  enabled: false
  instances: 3
  # By default, the operator's.
  imageName: ""
  # 8 GB, plus 5 GB for each million objects, versions and parts.
  size: 20Gi
  storageClass: ""
  resources:
    requests:
      cpu: 500m
      memory: 1Gi

# Each volume should be a separate physical disk. The number cannot be changed after installation.
disks:
  count: 4
  size: 100Gi
  storageClass: ""

# Adds a privileged container that collects the SMART data of local disks. It mounts no secret and no
# data volume, and the node's container stays unprivileged.
smart:
  enabled: false

# The data directory, which holds the content cache.
data:
  size: 20Gi
  storageClass: ""

# The maximum heap, such as 2g. By default it is 30 % of the memory limit.
heap: ""
resources:
  requests:
    cpu: "1"
    memory: 4Gi
  limits:
    memory: 4Gi

service:
  type: ClusterIP

# Addresses or CIDR ranges of an ingress controller that sets X-Forwarded-For and X-Forwarded-Proto.
# Anything in them can choose its client address, so do not list the whole pod network unless
# networkPolicy.clients admits only the ingress. The ingress must itself limit silent connections
# and connections per address; see docs/design/connections.md.
trustedProxies: []

# No two pods share a value of this node label. Use topology.kubernetes.io/zone for one per zone.
antiAffinityTopologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []

networkPolicy:
  # Admits only the cluster's own pods to the membership and bus ports.
  enabled: true
  # NetworkPolicyPeer entries that may use the client ports; empty allows all.
  clients: []

# More environment variables, as a map.
env: {}
