package catalog

import (
	"strconv"
	"time"
)

// What OpenQueue.Retries stores. Under the default max back-off, a record is then retried for about half
// an hour. Replicas apply the command by themselves, so other values would need a new kind of command.
const (
	newQueueBackoff    = time.Second
	newQueueDeliveries = 12
)

// creationSettings returns the settings that the command stores for a queue that it creates. It replaces no
// value that the group or the cluster has.
func (c OpenQueue) creationSettings(s *State) map[string]string {
	if s.Queue(c.Name) != nil {
		return nil
	}
	chosen, added := withGroupDefaults(s.GroupSettings.At(c.Name), s.ClusterSettings), map[string]string{}
	if c.ReadCommitted && chosen[QueueIsolationLevel] == "" {
		added[QueueIsolationLevel] = "read_committed"
	}
	if c.Retries && chosen[QueueBackoff] == "" {
		added[QueueBackoff] = strconv.FormatInt(min(newQueueBackoff, chosen.duration(QueueMaxBackoff)).Milliseconds(), 10)
	}
	if c.Retries && chosen[QueueDeliveryLimit] == "" {
		added[QueueDeliveryLimit] = strconv.Itoa(newQueueDeliveries)
	}
	return added
}
