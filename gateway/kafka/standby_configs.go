package kafka

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// standbyConfigs tells `troupe migrate` about the state that Kafka's protocol cannot express. Kafka has
// no such settings, so they are returned only to a request that names them.
func (s *Session) standbyConfigs(state *catalog.State) (all []config) {
	add := func(name, value string, kind catalog.SettingType, description string) {
		o := config{Setting: catalog.Setting{Name: name, Type: kind, Description: description}, readOnly: true}
		o.from(kmsg.ConfigSourceStaticBrokerConfig, name, value)
		all = append(all, o)
	}
	var addresses []string
	for _, n := range s.cfg.Broker.Brokers().Nodes {
		if n.Gateway != "" {
			addresses = append(addresses, n.Gateway)
		}
	}
	denials := len(state.Security.Revocations)
	for _, r := range state.Security.Rules {
		if r.Resource == catalog.ResourceSubject && r.Permission == catalog.PermissionDeny {
			denials++
		}
	}
	add("troupe.native.addresses", strings.Join(addresses, ","), catalog.TypeList, "the brokers' native listeners")
	add("troupe.native.denials", strconv.Itoa(denials), catalog.TypeInt,
		"the number of certificate revocations and deny ACLs for subjects")
	return all
}
