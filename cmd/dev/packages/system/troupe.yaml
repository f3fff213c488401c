# Troupe broker configuration. To list every setting with its value and description, run:
#   troupe config show --config /etc/troupe/troupe.yaml
# By default, the broker listens on loopback only and requires no authentication.

data:
  directory: /var/lib/troupe
  # In production, uncomment this once the broker has started: it then exits if the directory is empty, such as when
  # its disk is not mounted. For a new or replaced disk, run: sudo -u troupe troupe init /var/lib/troupe
  #require_initialized: true

# Native listener for remote clients. See /usr/share/doc/troupe/SECURITY.md for TLS and authentication.
#gateway:
#  address: 0.0.0.0:9642
# Kafka listener for remote clients. Without a secret file, also set advertise to this machine's HOST:9092.
#kafka:
#  address: 0.0.0.0:9092
# Schema registry listener for remote clients.
#registry:
#  address: 0.0.0.0:8081
# Produce, read and work queues over HTTP. It is off by default. Web pages need their origin in allowed_origins.
#rest:
#  address: 0.0.0.0:8082
#  allowed_origins: [https://app.example.com]

# For a multi-broker cluster, use the same secret on every broker. On all but the first, set join to the address of
# another broker. See /usr/share/doc/troupe/INSTALL.md for the steps. With secret_file and no join, the broker
# refuses an empty directory. If it has never started, run: sudo -u troupe troupe init /var/lib/troupe
#cluster:
#  secret_file: /etc/troupe/secret
#  join: 10.0.0.5
