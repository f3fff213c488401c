package view

import (
	"fmt"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// Warnings of a repair that discards records of transactions, or of their coordinator.
const (
	TransactionLossWarning = "the partition has transactions, and they are no longer atomic: any transaction that " +
		"was open at the lost offsets is aborted in this partition, even if it committed in other partitions"
	CoordinatorLossWarning = "transactions may no longer be atomic, and some may stay open in the partitions that they " +
		"wrote to; find them with `troupe cluster status`, and end them with `troupe transaction abort`"
)

// SchemaLossWarning is the warning of a repair or recovery of the schema registry's log.
const SchemaLossWarning = "schemas and deletes may be lost, and records with a lost schema ID cannot be decoded until " +
	"it is imported again or restored from a backup; new schemas get other IDs"

// RecoveryText describes a recovery.
func RecoveryText(r *protocol.Recovery) string {
	var abandoned []string
	for i, replica := range r.GivenUp {
		word := fmt.Sprintf("%d", uint64(replica))
		if i < len(r.Nodes) {
			word += " on broker " + r.Nodes[i].String()
		}
		abandoned = append(abandoned, word)
	}
	if len(abandoned) == 0 {
		abandoned = []string{"none"}
	}
	return fmt.Sprintf("recovered from the replica on broker %v (old replica ID %d, new replica ID %d); abandoned "+
		"replicas: %s",
		r.Node, uint64(r.Survivor), uint64(r.Heir),
		strings.Join(abandoned, ", "))
}

// RecoveriesOf returns one line for each past recovery of a topic's partitions.
func RecoveriesOf(topic *protocol.DescribeTopicResponse) (lines []string) {
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		for k := range p.Recoveries {
			r := &p.Recoveries[k]
			lines = append(lines, fmt.Sprintf("%s/%d lost its quorum. At %s, it was %s", topic.Topic, p.Partition,
				display.TimeText(r.At), RecoveryText(r)))
		}
	}
	return lines
}

// JSONRecovery is a recovery in JSON output.
type JSONRecovery struct {
	At       string          `json:"at"`
	Node     string          `json:"node"`
	Survivor uint64          `json:"survivor"`
	Heir     uint64          `json:"heir"`
	Assigned int64           `json:"assigned"`
	GivenUp  []jsonAbandoned `json:"given_up"`
}

// jsonAbandoned is a replica that a recovery abandoned.
type jsonAbandoned struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node"`
}

// JSONRecoveryOf converts a recovery for output.
func JSONRecoveryOf(r *protocol.Recovery) JSONRecovery {
	j := JSONRecovery{
		At: display.TimeText(r.At), Node: r.Node.String(), Survivor: uint64(r.Survivor), Heir: uint64(r.Heir),
		Assigned: int64(r.Assigned), GivenUp: []jsonAbandoned{},
	}
	for i, replica := range r.GivenUp {
		lost := jsonAbandoned{Replica: uint64(replica)}
		if i < len(r.Nodes) {
			lost.Node = r.Nodes[i].String()
		}
		j.GivenUp = append(j.GivenUp, lost)
	}
	return j
}
