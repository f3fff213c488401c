minReadySeconds: 0
storage: {size: 1Gi, className: local}
externalListeners:
  public:
    type: LoadBalancer
    port: 9094
    host: $(POD_NAME).kafka.test
    bootstrapHost: bootstrap.kafka.test
    brokerAnnotations: {hostname: $(POD_NAME).kafka.test}
    bootstrapAnnotations: {hostname: bootstrap.kafka.test}
backup: {enabled: true, claimName: backups, schedule: "0 0 29 2 *"}
