# The broker's configuration. `troupe config show --config /etc/troupe/troupe.yaml` lists every setting, its value and its meaning.
# As it stands, the broker serves this machine only, and asks for no password.

data:
  directory: /var/lib/troupe

# For clients on other machines; /usr/share/doc/troupe/OPERATING.md tells how they are let in.
#gateway:
#  address: 0.0.0.0:9642
# For Kafka clients on other machines. Without a secret file, also set advertise to this machine's HOST:9092.
#kafka:
#  address: 0.0.0.0:9092

# For several brokers: the same secret on each, and on all but the first also the address of another.
# /usr/share/doc/troupe/INSTALL.md has the steps.
#cluster:
#  secret_file: /etc/troupe/secret
#  join: 10.0.0.5
