package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

// StaticConfig is the part of a broker's configuration that Kafka's tools read, apart from its limits.
type StaticConfig struct {
	DataDirectory string // an absolute path
	Rack          string
	Listeners     []ListenerConfig
}

// ListenerConfig describes one Kafka listener.
type ListenerConfig struct {
	Name                string // "" for the default listener
	Address, Advertised string // host:port
	RequiresTLS         bool
	Policy              *access.Policy // nil if no login is ever required
}

// securityProtocol returns the least that the listener requires. It accepts TLS and SASL in any case.
func (l *ListenerConfig) securityProtocol(security *catalog.Security) string {
	protocol := "PLAINTEXT"
	if l.RequiresTLS {
		protocol = "SSL"
	}
	if p := l.Policy; p != nil && !p.Open && (!p.Loopback || security.RequiresLogin()) {
		protocol = "SASL_" + protocol
	}
	return protocol
}

// listenerConfigs returns the values of listeners, advertised.listeners and
// listener.security.protocol.map. As is usual in Kafka, the default listener is named after its protocol.
func (c *StaticConfig) listenerConfigs(security *catalog.Security) (listeners, advertised, protocols string) {
	var bound, public, mapped []string
	for i := range c.Listeners {
		l := &c.Listeners[i]
		protocol := l.securityProtocol(security)
		name := strings.ToUpper(cmp.Or(l.Name, protocol))
		taken := func(other ListenerConfig) bool { return strings.EqualFold(other.Name, name) }
		for l.Name == "" && slices.ContainsFunc(c.Listeners, taken) {
			name = "DEFAULT_" + name
		}
		bound, public = append(bound, name+"://"+l.Address), append(public, name+"://"+l.Advertised)
		mapped = append(mapped, name+":"+protocol)
	}
	return strings.Join(bound, ","), strings.Join(public, ","), strings.Join(mapped, ",")
}

// static returns the broker's configuration, or nil if it is unknown.
func (s *Session) static() *StaticConfig {
	advertised, _ := s.numbers.(Advertised)
	return advertised.Static
}

// logDir returns the broker's only log directory. In single-address mode, one broker id covers the
// directories of several brokers, and they share a placeholder.
func (s *Session) logDir(view View) string {
	if s.static() == nil || view.numbers == nil && len(view.Nodes) > 1 {
		return dataDirectory
	}
	return s.static().DataDirectory
}

// staticConfigs lists the broker's configuration under Kafka's names. All of it is read-only.
func (s *Session) staticConfigs(state *catalog.State) (all []config) {
	add := func(name string, value any, kind catalog.SettingType, description string) {
		if hint := catalog.KafkaSettingHint(name); hint != "" {
			description += "; " + hint
		}
		o := config{Setting: catalog.Setting{Name: name, Type: kind, Description: description}, readOnly: true}
		o.from(kmsg.ConfigSourceStaticBrokerConfig, name, fmt.Sprint(value))
		all = append(all, o)
	}
	limits, logDir := s.cfg.Limits, s.logDir(s.numbers.Look(s.cfg.Broker))
	add("log.dir", logDir, catalog.TypeList, "same as log.dirs")
	add("log.dirs", logDir, catalog.TypeList, "the data directory")
	add("max.connections", limits.Connections, catalog.TypeInt, "max open client connections")
	add("max.connections.per.ip", limits.ConnectionsPerAddress, catalog.TypeInt, "max connections per IP address")
	add("connections.max.idle.ms", limits.IdleTime.Milliseconds(), catalog.TypeLong, "timeout for idle connections")
	add("fetch.max.bytes", limits.FetchBytes, catalog.TypeInt, "max size of the batches in one fetch response")
	add("process.roles", "broker,controller", catalog.TypeList, "any broker can hold the cluster metadata")
	add("sasl.enabled.mechanisms", strings.Join(s.cfg.Identity.Mechanisms(), ","), catalog.TypeList,
		"the SASL mechanisms that this connection could use")
	if s.static() == nil {
		return all
	}
	listeners, advertised, protocols := s.static().listenerConfigs(state.Security)
	add("listeners", listeners, catalog.TypeList, "the addresses of the Kafka listeners")
	add("advertised.listeners", advertised, catalog.TypeList, "the addresses that clients are given")
	add("listener.security.protocol.map", protocols, catalog.TypeString,
		"the least that each listener requires; every listener also accepts TLS and SASL")
	if s.static().Rack != "" {
		add("broker.rack", s.static().Rack, catalog.TypeString, "the rack or availability zone")
	}
	return all
}
