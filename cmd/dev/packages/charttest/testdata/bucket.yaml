tls: {secretName: broker-tls}
monitoring:
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
settings: {http: {metrics_login: false}}
backup:
  enabled: true
  every: 5m
  keep: 288
  extraArgs: [--rate=50MiB]
  bucket:
    url: "s3://backups/prod: #1"
    endpoint: https://s3.example.test:8443
    region: eu-west-1
    secretName: bucket-keys
    authority: {secretName: company-ca}
tiering:
  endpoint: https://tier.example.test
  region: eu-west-2
  secretName: tier-keys
  authority: {secretName: company-ca}
