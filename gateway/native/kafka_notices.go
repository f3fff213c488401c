package native

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions/catalog"
)

// maxUnlistedNotices bounds the brokers that are reported for one Kafka listener.
const maxUnlistedNotices = 10

// kafkaNotices reports where Kafka clients do not see every broker, unless the operator chose that.
func kafkaNotices(state *catalog.State) (all []string) {
	names := map[string]bool{"": true}
	for _, setup := range state.Kafka.Setups {
		for _, l := range setup.Named {
			names[l.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		all = append(all, listenerNotices(state, name)...)
	}
	return all
}

func listenerNotices(state *catalog.State, name string) (all []string) {
	endpoints := slices.DeleteFunc(state.KafkaEndpoints(name), func(e catalog.KafkaEndpoint) bool {
		_, reported := state.Kafka.Setups[e.Node]
		return !reported
	})
	wanted := slices.DeleteFunc(slices.Clone(endpoints), func(e catalog.KafkaEndpoint) bool {
		return e.Port == 0 || state.Kafka.Setups[e.Node].Addressing == catalog.AddressingSingle
	})
	if len(endpoints) < 2 || len(wanted) == 0 {
		return nil
	}
	clients, bind, advertise := "Kafka clients", "`--kafka`", "`--kafka-advertise`"
	if name != "" {
		clients, bind, advertise = "Kafka clients on listener "+name, "`--kafka-listeners`",
			"`--kafka-advertise-listeners`"
	}
	const single = " see this cluster as a single broker, so some clients cannot fail over: "
	if slices.ContainsFunc(wanted, func(e catalog.KafkaEndpoint) bool { return !e.PerBroker }) {
		return []string{clients + single + "the cluster kept single-address mode when it was upgraded. " +
			"To advertise every broker, restart each broker with `--kafka-addressing per-broker` " +
			"or with a unique `--kafka-advertise`. " +
			"To keep this mode and hide this notice, use `--kafka-addressing single`"}
	}
	main, listed := bestConnected(wanted)
	if listed == 0 && len(wanted) > 1 {
		return []string{clients + single + "either the brokers run on different machines but listen only on " +
			"loopback addresses, or they all advertise the same address. " +
			"To advertise every broker, give each broker an address that clients can reach, using " +
			bind + " or " + advertise +
			". To keep single-address mode and hide this notice, use `--kafka-addressing single`"}
	}
	for _, e := range endpoints {
		if reason := unlistedReason(state, main, e, wanted); reason != "" && len(all) < maxUnlistedNotices {
			all = append(all, fmt.Sprintf("%s cannot connect directly to broker %v "+
				"because %s; other brokers forward these clients' requests. Check %s and %s on the unreachable broker",
				clients, e.Node, reason, bind, advertise))
		}
	}
	return all
}

// bestConnected returns the endpoint whose clients are sent to the most other brokers, and how many.
func bestConnected(endpoints []catalog.KafkaEndpoint) (best catalog.KafkaEndpoint, listed int) {
	listed = -1
	for _, e := range endpoints {
		n := 0
		for _, other := range endpoints {
			if e.Lists(other) {
				n++
			}
		}
		if n > listed {
			best, listed = e, n
		}
	}
	return best, listed
}

// unlistedReason returns why the clients of main may not reach e, or "" if they do.
func unlistedReason(state *catalog.State, main, e catalog.KafkaEndpoint, all []catalog.KafkaEndpoint) string {
	for _, other := range all {
		if e.SameAddress(other) && !e.Loopback() && state.Nodes[other.Node].Number < state.Nodes[e.Node].Number {
			return fmt.Sprintf("broker %v has the same address, %v", other.Node, e.Listener)
		}
	}
	switch {
	case e.Node == main.Node || main.Lists(e):
		return ""
	case e.Port == 0:
		return "it does not have this listener"
	case !e.PerBroker:
		return "it runs with `--kafka-addressing single`"
	}
	return fmt.Sprintf("it advertises %v and broker %v advertises %v; a loopback address works only on "+
		"its own machine", e.Listener, main.Node, main.Listener)
}
