# A three-broker Troupe cluster for development. Clients need neither TLS nor a login.
#
#   troupe secret new > secret     # must be readable by the image's user, 65532
#   TROUPE_VERSION=VERSION docker compose up --wait
#
#                    from containers    from the host
#   Kafka clients    troupe-1:9092      localhost:19092, :29092, :39092
#   troupe command   troupe-1:9642      localhost:19642, :29642, :39642
#   schema registry  troupe-1:8081      http://localhost:18081, :28081, :38081
#   console          troupe-1:9645      http://localhost:19645, :29645, :39645

x-broker: &broker
  image: troupe:${TROUPE_VERSION:?set TROUPE_VERSION to the tag of the image}
  command: [serve, --insecure, --secret-file, /run/secrets/secret,
    --join, "troupe-1,troupe-2,troupe-3", --bootstrap-expect, "3",
    --gateway, "0.0.0.0:9642", --http, "0.0.0.0:9645", --registry, "0.0.0.0:8081",
    --kafka, "0.0.0.0:9092", --kafka-listeners, "host=0.0.0.0:19092"]
  secrets: [secret]
  # Passes once the whole cluster is healthy, for `up --wait` and `condition: service_healthy`.
  healthcheck:
    test: [CMD, troupe, cluster, status, --brokers, "3", --secret-file, /run/secrets/secret]
    interval: 5s
    start_period: 1m
  restart: unless-stopped
  stop_grace_period: 30s

services:
  troupe-1:
    <<: *broker
    environment: {TROUPE_CLUSTER_ADVERTISE: troupe-1, TROUPE_KAFKA_ADVERTISE_LISTENERS: "host=localhost:19092"}
    ports: ["127.0.0.1:19092:19092", "127.0.0.1:19642:9642", "127.0.0.1:19645:9645", "127.0.0.1:18081:8081"]
    volumes: ["troupe-1:/var/lib/troupe"]
  troupe-2:
    <<: *broker
    environment: {TROUPE_CLUSTER_ADVERTISE: troupe-2, TROUPE_KAFKA_ADVERTISE_LISTENERS: "host=localhost:29092"}
    ports: ["127.0.0.1:29092:19092", "127.0.0.1:29642:9642", "127.0.0.1:29645:9645", "127.0.0.1:28081:8081"]
    volumes: ["troupe-2:/var/lib/troupe"]
  troupe-3:
    <<: *broker
    environment: {TROUPE_CLUSTER_ADVERTISE: troupe-3, TROUPE_KAFKA_ADVERTISE_LISTENERS: "host=localhost:39092"}
    ports: ["127.0.0.1:39092:19092", "127.0.0.1:39642:9642", "127.0.0.1:39645:9645", "127.0.0.1:38081:8081"]
    volumes: ["troupe-3:/var/lib/troupe"]

volumes: {troupe-1: {}, troupe-2: {}, troupe-3: {}}

secrets:
  secret: {file: ./secret}
