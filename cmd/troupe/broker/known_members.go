package broker

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// membersName is the file in the data directory that lists the last known gossip addresses of the
// other brokers. A restart without --join depends on it, so it must survive a power cut.
const membersName = "members"

// loadMembers returns the addresses that saveMembers stored.
func (b *service) loadMembers() []string {
	text, err := os.ReadFile(filepath.Join(b.config.Data.Directory, membersName))
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(strings.Fields(string(text)), func(address string) bool {
		_, _, err := net.SplitHostPort(address)
		return err != nil
	})
}

// saveMembers returns the peers' addresses, and stores them if they differ from before. It includes
// failed peers, which may come back.
func (b *service) saveMembers(before []string) []string {
	known := b.members.update(b.directory.Identity().Node, b.cluster.View(), b.node.Router().Catalog())
	if len(known) == 0 || slices.Equal(known, before) {
		return before
	}
	name := filepath.Join(b.config.Data.Directory, membersName)
	if err := replaceFile(name, []byte(strings.Join(known, "\n")+"\n"), 0o640); err != nil {
		b.log.Debug("cannot save the addresses of the other brokers; pass --join at the next restart", "reason", err)
	}
	return known
}

// maxUnmatched limits the saved addresses that belong to no member in gossip.
const maxUnmatched = 64

// knownMembers keeps the addresses of members that gossip has forgotten, because they have been down
// for a day or since before this broker started. It is safe for concurrent use.
type knownMembers struct {
	mu        sync.Mutex
	last      []membership.Member // the members of the previous view
	unmatched []string            // never modified in place
}

func newKnownMembers(saved []string) *knownMembers { return &knownMembers{unmatched: saved} }

// update returns the sorted addresses of the other members. It drops the unmatched addresses once
// gossip knows every broker in the catalog.
func (k *knownMembers) update(self id.Node, view *membership.View, state *catalog.State) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	unmatched := slices.Clone(k.unmatched)
	for _, m := range k.last {
		if _, found := view.Member(m.Node); !found {
			unmatched = append(unmatched, m.Gossip)
		}
	}
	complete := len(state.Nodes) > 0
	for node, n := range state.Nodes { // any order
		_, found := view.Member(node)
		complete = complete && (found || n.State == catalog.Gone)
	}
	if complete {
		unmatched = nil
	}
	var known []string
	k.last = view.Members()
	for _, m := range k.last {
		unmatched = slices.DeleteFunc(unmatched, func(address string) bool { return address == m.Gossip })
		gone := !m.Alive && state.Nodes[m.Node] != nil && state.Nodes[m.Node].State == catalog.Gone
		if m.Node != self && m.Gossip != "" && !gone {
			known = append(known, m.Gossip)
		}
	}
	k.unmatched = unmatched[max(0, len(unmatched)-maxUnmatched):]
	known = append(known, k.unmatched...)
	slices.Sort(known)
	return known
}

func (k *knownMembers) unmatchedAddresses() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.unmatched
}
