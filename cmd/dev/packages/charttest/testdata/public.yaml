tls: {secretName: server, authorityKey: ""}
externalListeners:
  balancer: {type: LoadBalancer, port: 9094, advertisedPort: 443, host: $(POD_NAME).a.test}
  proxy: {type: ClusterIP, port: 9095, advertisedPort: 443, host: $(POD_NAME).b.test, tlsSecretName: proxy}
  removed: null
backup: {enabled: true, claimName: backups, podLabels: {team: data}}
test: {podLabels: {team: data}}
