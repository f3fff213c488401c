package simulation

import (
	"troupe/partitions/catalog"
	"troupe/simulation/internal/hosting"
)

// gateway returns the address of the broker's native listener.
func (b *Broker) gateway() string {
	if h := b.world.host; h != nil {
		return h.config.Address(b.number, hosting.Native)
	}
	return b.name + ":1"
}

// listener returns the broker's advertised Kafka listener. Each instance has another port, as if it
// had moved. In runs without an earlier release, every third instance of the third broker has none,
// as if it were misconfigured: clients must then reach its partitions through the others. A hosted
// cluster has fixed addresses instead.
func (b *Broker) listener() catalog.Listener {
	if h := b.world.host; h != nil {
		return h.listeners[b.number]
	}
	if !b.keepsListener() && b.starts%3 == 2 {
		return catalog.Listener{}
	}
	return catalog.Listener{Host: b.name, Port: uint16(9000 + b.starts%1000), Advertised: true}
}

// keepsListener reports whether no instance of the broker is misconfigured: see listener.
func (b *Broker) keepsListener() bool {
	return b.number != 2 || b.world.host != nil || len(b.world.options.Earlier) > 0
}

// advertised reports whether every reachable broker knows the current Kafka listeners of the
// others. If not, clients would be misdirected. A broker without peers advertises nothing.
func (c *Cluster) advertised() bool {
	if !c.world.several() {
		return true
	}
	for _, b := range c.present() {
		if b.dark || !b.Up() {
			continue
		}
		state := b.node.Router().Catalog()
		for _, other := range c.present() {
			known := state.Nodes[other.identity]
			if other.dark || known != nil && known.State == catalog.Gone {
				continue
			}
			if known == nil || known.Kafka != other.listener() {
				return false
			}
		}
	}
	return true
}
