package catalog

import "fmt"

// ReplicationFactor returns how many replicas a new partition gets. wanted is the topic's setting, or
// 0 for the default. The result depends on the active brokers, whether they are up or down, so an
// outage never lowers it. It returns ErrTooFewNodes if there are fewer than that.
func (s *State) ReplicationFactor(wanted int) (int, error) {
	brokers := s.count(Active)
	if wanted == 0 {
		wanted = ReplicasUnset(brokers)
	}
	if wanted > brokers {
		return 0, fmt.Errorf("replication factor %d is larger than the number of active brokers (%d); "+
			"add brokers, or lower the replication factor: %w", wanted, brokers, ErrTooFewNodes)
	}
	return wanted, nil
}

// DefaultReplicas returns the replication factor of a new topic that sets none.
func (s *State) DefaultReplicas() int { return ReplicasUnset(s.count(Active)) }

// AddedReplicas returns the replication factor for partitions that are added to a topic. Without a
// setting it is that of the first partition, as in Kafka, but at least the default.
func (s *State) AddedReplicas(t *Topic) int {
	if wanted := t.Replicas(); wanted != 0 {
		return wanted
	}
	highest := (s.count(Active) - 1) | 1 // the factor must be odd
	return max(s.DefaultReplicas(), min(t.replicationFactor()|1, highest))
}
