package broker

import (
	"fmt"

	"troupe/partitions/id"
)

// udpNotices returns a notice if UDP does not pass between broker self and others. That is no problem,
// because gossip falls back to TCP, and a problem would hold up rolling restarts.
func udpNotices(self id.Node, others []id.Node) []string {
	if len(others) == 0 {
		return nil
	}
	named := others[0].String()
	if len(others) > 1 {
		named += fmt.Sprintf(" and %d more", len(others)-1)
	}
	return []string{fmt.Sprintf("broker %v reaches broker %s over TCP but not over UDP, so restarts and failures are "+
		"noticed later; allow UDP between the brokers' gossip ports", self, named)}
}
