package simulation

import (
	"fmt"
	"strings"
)

// sweepEvery is the number of broker starts between two sweeps of the actor registry.
const sweepEvery = 16

// sweepActors unregisters the actors of earlier broker instances. A crashed instance never stops
// them, so the registry that all brokers share would keep its whole memory.
func (c *Cluster) sweepActors() {
	starts := 0
	for _, b := range c.brokers {
		starts += b.starts
	}
	if starts < c.swept+sweepEvery {
		return
	}
	c.swept = starts
	current := map[string]bool{}
	for _, b := range c.brokers {
		current[fmt.Sprintf("%s-%d", b.name, b.starts)] = true
	}
	for _, bucket := range c.system.ProcessRegistry.LocalPIDs.LocalPIDs {
		var dead []string
		bucket.IterCb(func(name string, _ any) {
			if node, _, _ := strings.Cut(name, "/"); strings.HasPrefix(node, "broker-") && !current[node] {
				dead = append(dead, name)
			}
		})
		for _, name := range dead { // any order: they never run again
			bucket.Remove(name)
		}
	}
}
