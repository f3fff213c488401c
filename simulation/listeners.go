package simulation

import "troupe/partitions/catalog"

// listener is where a broker says that Kafka's clients reach it: each life at another port, as if it were started anew elsewhere. The first
// release has none. Neither has the third broker in every third life, as if it were misconfigured:
// clients must then reach its partitions through the others.
func (b *Broker) listener() catalog.Listener {
	othersListen := len(b.world.options.Earlier) == 0
	if b.knows == catalog.FirstLevel || othersListen && b.number == 2 && b.lives%3 == 2 {
		return catalog.Listener{}
	}
	return catalog.Listener{Host: b.name, Port: uint16(9000 + b.lives%1000), Advertised: true}
}

// advertised tells whether every broker that can be reached knows where the others serve Kafka's clients now: else these are sent astray. One
// without links to others tells nobody.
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
			if other.dark || state.Level < catalog.NodeLevels || known != nil && known.State == catalog.Gone {
				continue
			}
			if known == nil || known.Kafka != other.listener() {
				return false
			}
		}
	}
	return true
}
