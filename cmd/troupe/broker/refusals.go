package broker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/tools/health"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// refusalGrace is how long a refusal is kept while the link to its broker is up. The link to a machine
	// that has lost power takes seconds to end.
	refusalGrace = 30 * time.Second
	// maxRefusals bounds each map of refusals between two reviews.
	maxRefusals = 1024
)

// refusals holds what this broker has learned about why others stay away, for `troupe cluster status`.
// A refused broker often exits at once, so a cause is kept until a link to it comes up, or it leaves the
// cluster. The zero value is ready, and safe for concurrent use.
type refusals struct {
	mu     sync.Mutex
	byNode map[id.Node]refusal
	// foreign has the other clusters that have answered since the last review, by gossip address.
	foreign map[string]id.Cluster
}

type refusal struct {
	cause   string // with the next step
	at      time.Time
	visible bool // there was no link at the last review
}

// note records a cause. It replaces an earlier one, unless that warns of newer records.
func (r *refusals) note(node id.Node, cause string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteLocked(node, cause, now)
}

func (r *refusals) noteLocked(node id.Node, cause string, now time.Time) {
	old, known := r.byNode[node]
	if strings.HasPrefix(old.cause, health.NewestRecords) || !known && len(r.byNode) >= maxRefusals {
		return
	}
	if r.byNode == nil {
		r.byNode = map[id.Node]refusal{}
	}
	r.byNode[node] = refusal{cause: cause, at: now, visible: old.visible}
}

// noteForeign records that gossip has met a broker of another cluster.
func (r *refusals) noteForeign(m membership.Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.foreign == nil {
		r.foreign = map[string]id.Cluster{}
	}
	if len(r.foreign) < maxRefusals {
		r.foreign[m.Gossip] = m.Cluster
	}
}

// linked forgets the cause for a broker to which a link has come up.
func (r *refusals) linked(node id.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byNode, node)
}

// review matches the addresses of other clusters with members, and decides which causes are reported.
// unmatched are the addresses of the members that gossip does not know.
func (r *refusals) review(nodes map[id.Node]*catalog.Node, view *membership.View, connected func(id.Node) bool,
	unmatched []string, now time.Time) {
	if len(nodes) == 0 {
		return // the catalog is not loaded yet
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for address, cluster := range r.foreign { // any order, as below
		for node := range nodes {
			if m, found := view.Member(node); m.Gossip == address || !found && slices.Contains(unmatched, address) {
				r.noteLocked(node, secondClusterCause(address, cluster), now)
			}
		}
	}
	r.foreign = nil
	for node, one := range r.byNode {
		_, member := view.Member(node)
		if n := nodes[node]; n != nil {
			member = n.State != catalog.Gone
		}
		one.visible = !connected(node)
		r.byNode[node] = one
		if !member || !one.visible && now.Sub(one.at) > refusalGrace {
			delete(r.byNode, node)
		}
	}
}

// problems returns a problem for each broker that stays away for a known cause.
func (r *refusals) problems() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(r.byNode)) {
		if one := r.byNode[node]; one.visible {
			all = append(all, health.RefusalProblem(node, one.cause))
		}
	}
	return all
}

func secondClusterCause(address string, cluster id.Cluster) string {
	return fmt.Sprintf("a second cluster (%v) has answered at %s, where a broker is missing; check that the disk of "+
		"that machine is mounted, and follow \"Second cluster\" in RECOVERY.md", cluster, address)
}

const outdatedCause = "it was refused because it started on a copy or an old snapshot of its data directory; start " +
	"it on its most recent directory, and delete neither. If there is no newer one, see `troupe cluster readmit --help`"

// refusalCause describes a refusal that broker self has seen. Other brokers show the text too.
func refusalCause(self id.Node, r remote.Refusal) string {
	switch r.Cause {
	case remote.PeerOutdated:
		return outdatedCause
	case remote.SelfOutdated:
		return fmt.Sprintf("%s: it has refused broker %v for running on a copy or an old snapshot of its data "+
			"directory. Keep every data directory, stop the producers, and start broker %[2]v on its most recent "+
			"directory. If there is no newer one, see `troupe cluster readmit --help`", health.NewestRecords, self)
	case remote.PeerCertificateDates:
		return fmt.Sprintf("its certificate is valid from %s to %s, so by the clock of broker %v it has expired or is "+
			"not valid yet; check both clocks, and renew cluster.certificate_file if you use one. Until then, "+
			"restart no other broker", r.NotBefore.UTC().Format(time.RFC3339), r.NotAfter.UTC().Format(time.RFC3339), self)
	case remote.PeerForeign:
		return "a broker of another cluster now has its last address, as when a pod's address is reused; start it on " +
			"its own data directory, at any address, and change no secret. If it seems to be running, check that its " +
			"disk is mounted"
	case remote.PeerVersion:
		return fmt.Sprintf("%s to that of broker %v; %s", health.OtherVersion, self, useOneVersion)
	case remote.PeerUntrusted:
		return fmt.Sprintf("broker %v does not trust its certificate; give it the same --secret-file as the other "+
			"brokers, or a certificate for its address from a CA that they trust", self)
	}
	return fmt.Sprintf("it has rejected the certificate of broker %v, and logged why; check that certificate's dates, "+
		"both clocks, and the secret or CA. Until then, restart no other broker", self)
}

// reviewRefusals is part of each round of housekeeping.
func (b *service) reviewRefusals() {
	self := b.directory.Identity().Node
	connected := func(node id.Node) bool { return node == self || b.links.connected(node) }
	b.refusals.review(b.node.Router().Catalog().Nodes, b.cluster.View(), connected, b.members.unmatchedAddresses(),
		time.Now())
}

// announceIfCopy tells the others that this broker stops as a copy. If it found that out through gossip,
// they have refused nothing themselves.
func (b *service) announceIfCopy() {
	if b.stale.Load() != nil && b.cluster != nil {
		b.cluster.AnnounceOutdated()
	}
}
