# docs/install.md explains the common setups.

image:
  # No image is published. Build one from deploy/Dockerfile, push it to your registry, and name it here.
  repository: bursar
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The user and the group that pods run as. The group owns the volumes. On OpenShift, which assigns both, set both to null.
user:
  id: 65532
  group: 65532

# Where people open the console, as https://bursar.example.com. Mail, passkeys and SSO need it.
publicURL: ""
# Where AI clients reach the gateway, without /v1. Default: its Service.
gatewayURL: ""
# Print a one-time link for the first owner to the pods' logs. Anyone who reads it can take over the cluster.
setupLink: false

# A Secret with master-key (32 bytes), gossip-key, root-token, gateway-token and backup-token.
# Default: generated at the install, and kept by upgrades and by an uninstall.
# `helm template`, which Argo CD runs, needs this and peerTLS.existingSecret.
existingSecret: ""
# Let `helm template` print both Secrets with new keys, for you to create once. Give it only on that command line.
printNewSecrets: false

peerTLS:
  # A Secret with tls.crt, tls.key and ca.crt, for mTLS between nodes. The certificate is for servers and
  # clients, and has each node's pod name as a DNS name. Default: generated for ten years, and kept.
  existingSecret: ""

tls:
  # A Secret with tls.crt and tls.key, for HTTPS on all public ports. The certificate covers
  # NAME.NAMESPACE.svc, NAME-gateway.NAMESPACE.svc and *.NAME-nodes.NAMESPACE.svc. Default: plain HTTP.
  existingSecret: ""

# PEM certificates of authorities to trust besides the public ones, such as the issuer of tls.existingSecret.
caCertificates: ""

# Networks of load balancers or ingress controllers whose X-Forwarded-For and X-Forwarded-Proto are believed.
trustedProxies: []
# Private networks that the cluster's providers may be in. Only operators configure those.
providerAllow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
# Private networks that any account's providers, webhooks and sinks may reach.
outboundAllow: []

# For every container, as in a pod: BURSAR_SMTP_URL, or HTTPS_PROXY with .svc in NO_PROXY.
env: []
envFrom: []

serviceAccount:
  # For a cloud's workload identity.
  annotations: {}

nodes:
  # 3 or 5. One node is for trying things out.
  replicas: 3
  # Lowering replicas is refused without this. Run `bursar cluster remove` for the last nodes first.
  allowScaleDown: false
  # A pod with an empty volume takes the place of a node that has been dead this long. Any value above 0 also releases
  # a dead node's share of each budget after 75 s. With 0, both need a command, and calls that need that share get a 503.
  replaceAfterSeconds: 60
  # required: one pod per machine. preferred: pods may share one. Zones are always preferred.
  spread: required
  storage: {size: 20Gi, className: ""}
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  # The grace period follows from these and from gateway.drainTimeoutSeconds.
  stopDelaySeconds: 5
  stopTimeoutSeconds: 30
  # Another type also exposes /metrics. With the policy Cluster, IP allowlists and
  # sign-in limits see a machine of Kubernetes in place of the client.
  service: {type: ClusterIP, externalTrafficPolicy: Local, annotations: {}}
  # Further flags of `bursar serve`.
  extraArgs: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

gateway:
  # standalone: a StatefulSet of its own, whose streams outlive a node's restart. embedded: inside each node.
  mode: standalone
  # How long running streams may take to end when a pod stops.
  drainTimeoutSeconds: 600
  # Admit requests while no node can decide, within both bounds, as {minutes: 15, usd: 50}. Default: refuse them.
  failOpen: {}
  service: {type: ClusterIP, externalTrafficPolicy: Local, annotations: {}}

  # The rest is for the standalone mode.
  replicas: 2
  spread: preferred
  # For the journal of calls under way.
  storage: {size: 1Gi, className: ""}
  resources:
    requests: {cpu: 250m, memory: 256Mi}
  stopDelaySeconds: 5
  # Further flags of `bursar gateway`.
  extraArgs: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

# Routes the hosts of publicURL and gatewayURL. Turn off the controller's buffering, and raise its timeouts and body limit.
# With tls.existingSecret, also tell it that the backends use HTTPS.
ingress:
  enabled: false
  className: ""
  annotations: {}
  # A Secret with a certificate for both hosts.
  tlsSecret: ""

# Where sealed ledger lines live, as s3://bucket/prefix; empty: on each node's volume. Credentials come from
# envFrom, or from the service account's role.
archive: {url: "", region: "", endpoint: ""}

backup:
  enabled: false
  schedule: "17 */6 * * *"
  keep: 28
  # Public keys from `bursar backups keygen`.
  encryptTo: []
  # Either a bucket, with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in a Secret,
  s3: {url: "", region: "", endpoint: "", existingSecret: ""}
  # or a PersistentVolumeClaim.
  existingClaim: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# While this is on, no node runs, and a Job restores from the location in `backup` onto the first node's volume.
# Sealed ledger lines go to `archive`, with the backup's credentials; without one they must fit on that volume.
restore:
  enabled: false
  # A Secret with the private key as backup.key.
  keySecret: ""
  # A backup's file name. Default: the newest.
  name: ""
  # What the old nodes had leased: wait, free or charge.
  inDoubt: wait
  # The master key is lost: give up the secrets that it encrypts. The Job's log lists them.
  discardSecrets: false
  # Flags of `bursar restore`, if the Job's log asks for one, such as --set-aside.
  extraArgs: []

# For the Prometheus Operator.
monitoring:
  serviceMonitor: false
  # A Secret whose key `token` has an auditor's token for all accounts. Without one, the nodes' metrics have no spend.
  existingSecret: ""
  prometheusRule: false
  # The labels by which your Prometheus selects them.
  labels: {}
