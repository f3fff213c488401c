image:
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  pullSecrets: [registry]
clusterSecret: {key: "1"}
fullnameOverride: log
clusterDomain: k8s.test
replicas: 5
bootstrap: false
storage: {size: 1.5Ti, className: fast}
zones: {label: example.test/row, spread: preferred}
separateNodes: preferred
tls:
  secretName: server
  extraNames: [console.example.test]
  clientAuthority: {secretName: clients, key: bundle.pem}
service: {annotations: {owner: platform}}
externalListeners:
  public:
    type: LoadBalancer
    port: 9094
    host: kafka-$(POD_INDEX).example.test
    bootstrapHost: kafka.example.test
    annotations: {scheme: internal}
    brokerAnnotations: {hostname: kafka-$(POD_INDEX).example.test}
    bootstrapAnnotations: {hostname: kafka.example.test}
    loadBalancerClass: example.test/balancer
    loadBalancerSourceRanges: [192.0.2.0/24]
    externalTrafficPolicy: Local
  nodes: {type: NodePort, port: 9095, host: $(HOST_IP), firstNodePort: 30010, bootstrapNodePort: 30009}
monitoring:
  serviceMonitor:
    enabled: true
    labels: {release: prometheus}
    endpoint:
      interval: 15s
      relabelings: [{targetLabel: team, replacement: platform}]
      scheme: https
      tlsConfig: {serverName: console.example.test}
      basicAuth:
        username: {name: troupe-prometheus, key: user}
        password: {name: troupe-prometheus, key: password}
  alerts: {enabled: true}
  dashboard: {enabled: true}
backup: {enabled: true, claimName: backups, directory: "2026", extraArgs: [--rate=50MiB, --exclude-topic=scratch]}
settings:
  log: {level: debug}
  gateway: {batch_records: 1000000, idle_time: 5m}
  kafka.create_topics: false
  http.trusted_proxies: [192.0.2.1, 198.51.100.0/24]
  trace.endpoint: http://$(HOST_IP):4318
extraEnv: [{name: TROUPE_LOG_FORMAT, value: text}]
extraVolumes: [{name: provider, configMap: {name: provider}}]
extraVolumeMounts: [{name: provider, mountPath: /etc/provider, readOnly: true}]
serviceAccount: {annotations: {role: broker}}
podLabels: {team: platform}
podAnnotations: {note: 'text: with "quotes" # and more'}
priorityClassName: high
nodeSelector: {pool: storage}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]
tolerations: [{key: dedicated, operator: Exists}]
maintenance: [4]
networkPolicy:
  enabled: true
  clients: [{podSelector: {matchLabels: {app: shop}}}]
  monitoring: [{podSelector: {matchLabels: {app: prometheus}}}]
