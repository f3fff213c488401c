package catalog

import (
	"fmt"
	"strings"
)

// brokerEquivalents maps Kafka's broker settings to the settings of `troupe serve` with the same job.
var brokerEquivalents = map[string]string{
	"advertised.listeners":                "kafka.advertise and kafka.advertise_listeners",
	"auto.create.topics.enable":           "kafka.create_topics",
	"broker.rack":                         "cluster.rack",
	"connections.max.idle.ms":             "gateway.idle_time",
	"controller.quorum.bootstrap.servers": "cluster.join",
	"controller.quorum.voters":            "cluster.join",
	"fetch.max.bytes":                     "gateway.fetch_bytes",
	"listeners":                           "kafka.address and kafka.listeners",
	"log.cleaner.io.max.bytes.per.second": "data.compaction_bytes",
	"log.dir":                             "data.directory",
	"log.dirs":                            "data.directory",
	"max.connections":                     "gateway.connections",
	"max.connections.per.ip":              "gateway.connections_per_address",
	"queued.max.request.bytes":            "gateway.inflight_bytes_in_all",
	"ssl.client.auth":                     "gateway.client_authority_file",
	"ssl.keystore.certificate.chain":      "gateway.certificate_file",
	"ssl.keystore.key":                    "gateway.key_file",
	"ssl.keystore.location":               "gateway.certificate_file and gateway.key_file",
	"ssl.principal.mapping.rules":         "gateway.client_certificate_name",
	"ssl.truststore.certificates":         "gateway.client_authority_file",
	"ssl.truststore.location":             "gateway.client_authority_file",
	"zookeeper.connect":                   "cluster.join",
}

// clusterEquivalents maps Kafka's settings in other units to the cluster settings in milliseconds.
var clusterEquivalents = map[string]string{
	"log.retention.hours":   "log.retention.ms",
	"log.retention.minutes": "log.retention.ms",
	"log.roll.hours":        "log.roll.ms",
	"log.roll.jitter.hours": "log.roll.jitter.ms",
}

// KafkaSettingHint says what replaces one of Kafka's broker settings in Troupe. It returns "" for
// other names.
func KafkaSettingHint(name string) string {
	if rest, ok := strings.CutPrefix(name, "listener.name."); ok { // a setting of one listener
		_, name, _ = strings.Cut(rest, ".")
	}
	switch {
	case brokerEquivalents[name] != "":
		return "in Troupe, set " + brokerEquivalents[name] + " in the broker's configuration and restart the broker"
	case clusterEquivalents[name] != "":
		return "in Troupe, set " + clusterEquivalents[name] + " with `troupe cluster settings`"
	case clusterTable.lookup(name) != nil:
		return "it is a cluster-wide setting: use `troupe cluster settings` or kafka-configs --entity-default"
	case name == "broker.id" || name == "node.id":
		return "Troupe assigns broker ids itself; `troupe cluster nodes` lists them"
	case strings.HasPrefix(name, "sasl."):
		return "Troupe's SASL mechanisms need no settings; create users with `troupe user create`"
	}
	return ""
}

// unknown returns the error for a name that the table lacks. It suggests a setting only if the name
// could be a misspelling of it.
func (t settingTable) unknown(name string) error {
	names := make([]string, len(t))
	for i := range t {
		names[i] = t[i].Name
		if t[i].Synonym == name && name != "" {
			return fmt.Errorf("unknown setting %q (for a topic, use %s): %w", name, t[i].Name, ErrInvalidSetting)
		}
	}
	if hint := KafkaSettingHint(name); hint != "" {
		return fmt.Errorf("unknown setting %q (%s): %w", name, hint, ErrInvalidSetting)
	}
	if nearest := Nearest(name, names); 2*EditDistance(name, nearest) <= len(name) {
		return fmt.Errorf("unknown setting %q (closest match: %s): %w", name, nearest, ErrInvalidSetting)
	}
	return fmt.Errorf("unknown setting %q: %w", name, ErrInvalidSetting)
}
