# KUBERNETES.md and CHART.md in Troupe's manual explain these values.

image:
  # Required: the repository to which you pushed the image from `make packages`.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  # Such as sha256:...; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Required: an existing Secret with the output of `troupe secret new`. Use one for each cluster.
clusterSecret:
  name: ""
  key: secret

# The prefix of all object names. Defaults to the release's name. Cannot be changed later.
fullnameOverride: ""
# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

replicas: 3
# Create a cluster if the volumes of all brokers are empty. Set to false after the installation.
bootstrap: true
# To lower replicas, drain the brokers that will be removed, and set this to the new number.
drainedDownTo: 0
# Allow an upgrade to restart brokers although one is not ready.
restartWhileUnready: false
# Stop all brokers, and keep their volumes. They start together when this is false again.
stopped: false
# The numbers of the pods that start without their broker, for offline repairs with `kubectl exec`.
maintenance: []

# Each broker's volume. To change these values later, see "Enlarge the volumes" in KUBERNETES.md.
storage:
  size: 100Gi
  # Defaults to the cluster's default storage class.
  className: ""

resources:
  requests: {cpu: 2, memory: 2Gi}
  limits: {memory: 4Gi}

zones:
  # The node label that names the zone.
  label: topology.kubernetes.io/zone
  # Spread brokers evenly over zones: required, preferred or none.
  spread: required
  # Use the zone as the broker's rack. An init container reads it from the node.
  rack: true
  # Create the ClusterRole and binding that let the init container get nodes.
  createRole: true
# Keep brokers on separate nodes: required, preferred or none.
separateNodes: required

# Make TLS and logins optional on every listener.
insecure: false
tls:
  # A Secret with tls.crt and tls.key for the client listeners. By default, brokers issue their own
  # certificates from the cluster secret.
  secretName: ""
  # The key in that Secret with the CA certificate, which backups and `helm test` need. Empty
  # for a public CA.
  authorityKey: ca.crt
  # Further host names, for the brokers' own certificates and for the console.
  extraNames: []
  # A Secret with the CA certificates that sign client certificates (mTLS).
  clientAuthority:
    secretName: ""
    key: ca.crt

# The Service for clients inside Kubernetes.
service:
  annotations: {}

# Kafka listeners for clients outside Kubernetes, by name. Each gets one Service for each broker and
# one for bootstrapping.
externalListeners: {}
#  public:
#    type: LoadBalancer                     # or NodePort, or ClusterIP behind your own proxy
#    port: 9094
#    advertisedPort: 443                    # of the load balancer or proxy; defaults to port
#    tlsSecretName: ""                      # a Secret with tls.crt and tls.key for this listener only
#    host: $(POD_NAME).kafka.example.com    # may use $(POD_NAME), $(POD_INDEX), $(NODE_NAME), $(HOST_IP)
#    bootstrapHost: kafka.example.com       # added to the brokers' own certificates
#    annotations: {}                        # of all its Services
#    brokerAnnotations: {}                  # $(POD_NAME) and $(POD_INDEX) are replaced
#    bootstrapAnnotations: {}
#    loadBalancerClass: ""
#    loadBalancerSourceRanges: []
#    externalTrafficPolicy: Local
#    firstNodePort: 30010                   # NodePort only: broker N gets this port + N
#    bootstrapNodePort: 30009               # NodePort only

# Produce, read and work queues over HTTP, on port 8082.
rest:
  enabled: false
  # The web pages that may send requests, such as https://app.example.com.
  allowedOrigins: []

# Limits connections to the brokers. Each list has NetworkPolicy peers, such as {podSelector: {}} for
# all pods in this namespace.
networkPolicy:
  enabled: false
  # Who may use the client ports, besides the chart's own pods.
  clients: []
  # Who else may use port 9645, which has the metrics and the console.
  monitoring: []
  # Who may use the external listeners. Empty means anyone.
  external: []

disruptionBudget:
  enabled: true

monitoring:
  # These two need the Prometheus Operator.
  serviceMonitor:
    enabled: false
    labels: {}
    # Further fields of the endpoint, such as interval. Unless insecure is set, Prometheus must log in, so set
    # scheme, tlsConfig and basicAuth: see KUBERNETES.md.
    endpoint: {}
  alerts:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}

# The brokers' connection to the bucket of tiered storage. The bucket itself is the cluster setting
# remote.storage.url.
tiering:
  # The server's URL, if it is not Amazon S3.
  endpoint: ""
  region: ""
  # Server-side encryption for uploads (AES256, aws:kms or aws:kms:dsse), and the KMS key.
  sse: ""
  sseKmsKeyId: ""
  # A Secret with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN.
  secretName: ""
  # Instead of that Secret, use the role of the brokers' ServiceAccount, or of the node.
  cloudRole: false
  # A Secret with the CA certificate of the server, if that is not a public CA.
  authority: {secretName: "", key: ca.crt}

# A CronJob that backs up the cluster, verifies the backup, and deletes old ones.
backup:
  enabled: false
  # The destination is a bucket, or an existing PersistentVolumeClaim.
  bucket:
    # s3://BUCKET/PREFIX. A restored cluster needs a new prefix.
    url: ""
    # The server's URL, if it is not Amazon S3.
    endpoint: ""
    region: ""
    # Server-side encryption for uploads (AES256, aws:kms or aws:kms:dsse), and the KMS key.
    sse: ""
    sseKmsKeyId: ""
    # A Secret with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN.
    secretName: ""
    # Instead of that Secret, use the role of the node, or of this existing ServiceAccount.
    cloudRole: false
    serviceAccountName: ""
    # A Secret with the CA certificate of the server, if that is not a public CA.
    authority: {secretName: "", key: ca.crt}
  claimName: ""
  # The directory in that volume. A restored cluster needs a new one.
  directory: troupe
  # The interval of a Deployment that makes backups and serves metrics, such as 5m. A bucket requires it.
  every: ""
  # Without `every`, a CronJob runs on this schedule.
  schedule: "0 2 * * *"
  timeZone: Etc/UTC
  # The number of backups to keep.
  keep: 7
  # Further flags of `troupe backup`, such as --rate=50MiB.
  extraArgs: []
  resources:
    requests: {cpu: 500m, memory: 256Mi}
  podLabels: {}

# The pod of `helm test`.
test:
  podLabels: {}

# Broker settings, as in the configuration file. Values may refer to variables, such as $(POD_NAME).
settings: {}
#  log: {level: debug}

# For the broker's container.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  # An existing ServiceAccount. By default the chart creates one.
  name: ""
  annotations: {}

# For broker pods.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
# How long a restarted broker avoids leading and stays unready, while clients' DNS caches expire.
# Those of CoreDNS and of a JVM each last 30 seconds, and add up.
leaderDelaySeconds: 65
# The pause after each broker in a rolling update, in which leadership returns to it. Older
# versions of Kubernetes ignore it.
minReadySeconds: 10
# Keep this above twice the setting serve.drain_time.
terminationGracePeriodSeconds: 60

# For all pods. The defaults meet the "restricted" Pod Security Standard.
nodeSelector: {}
nodeAffinity: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
