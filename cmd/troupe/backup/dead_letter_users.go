package backup

import (
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// DeadLetterUser has the fields of protocol.DeadLetterUser.
type DeadLetterUser struct {
	User      string `json:"user"`
	Host      string `json:"host"`
	Certified bool   `json:"certificate,omitempty"`
	Token     bool   `json:"token,omitempty"`
	Groups    string `json:"groups,omitempty"`
}

// deadLetterUsers returns Manifest.DeadLetterUsers.
func deadLetterUsers(groups []protocol.ExportedGroup) (all map[string]DeadLetterUser) {
	for _, g := range groups {
		if g.ChosenBy.User == "" {
			continue
		} else if all == nil {
			all = map[string]DeadLetterUser{}
		}
		all[g.Group] = DeadLetterUser(g.ChosenBy)
	}
	return all
}

// exportedGroup returns a group's settings as they are stored in the cluster.
func (r *restoration) exportedGroup(g Group) protocol.ExportedGroup {
	return protocol.ExportedGroup{
		Group: g.Name, Settings: g.Settings, ChosenBy: protocol.DeadLetterUser(r.manifest.DeadLetterUsers[g.Name]),
	}
}

// checkDeadLetterLevel fails if the cluster would drop the dead-letter user of a restored queue.
func (r *restoration) checkDeadLetterLevel() error {
	for _, q := range r.queues() {
		if _, saved := r.manifest.DeadLetterUsers[q.Name]; saved && r.level < int64(catalog.SafeDefaults) {
			return levelError(r.level, int64(catalog.SafeDefaults), "the access check of queue "+q.Name+"'s dead letters",
				", or skip the queue's topics with --exclude-topic")
		}
	}
	return nil
}
