package actors

import (
	"fmt"
	"slices"

	"troupe/actors/internal/demotion"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recordedCause returns why the catalog demotes a broker.
func recordedCause(s *catalog.State, n id.Node) partitions.DemotionCause {
	if node := s.Nodes[n]; node != nil {
		return node.Demotion.Cause
	}
	return partitions.NotDemoted
}

// demoted implements replica.Options.Demoted, as of the last tick.
func (s *shared) demoted(n id.Node) partitions.DemotionCause {
	if own := s.ownReport.Load(); n == s.node && own != nil {
		return own.Cause
	}
	if p := s.peers.known.Load().byNode[n]; p != nil {
		return partitions.DemotionCause(p.link.cause.Load())
	}
	return partitions.NotDemoted
}

// describeDemotions adds the broken links and the demotions to a view. A link is a problem of one of
// its ends: this broker, or else the first that is alive.
func (s *shared) describeDemotions(v *partitions.ClusterView, state *catalog.State) {
	reports := s.reports()
	v.BrokenLinks = demotion.BrokenLinks(reports)
	for _, l := range v.BrokenLinks {
		own := l.A == s.node || l.B == s.node
		i := slices.IndexFunc(v.Nodes, func(n partitions.NodeView) bool {
			return (n.Node == l.A || n.Node == l.B) && n.Alive && (!own || n.Node == s.node)
		})
		if i >= 0 {
			problem := l.String() + "; check routes and firewalls between their peer ports"
			v.Nodes[i].Problems = append([]string{problem}, v.Nodes[i].Problems...)
		}
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		var report demotion.Report
		if at := slices.IndexFunc(reports, func(r *demotion.Report) bool { return r.Node == n.Node }); at >= 0 {
			report = *reports[at]
		} else if n.CutOff && len(reports) > 0 {
			report.LinkSince = reports[0].LinkSince // both ends notice at about the same time
		}
		n.Demotions = s.demotionsOf(state.Nodes[n.Node], &report, linkEvidence(v.BrokenLinks, n.Node))
	}
}

// demotionsOf returns NodeView.Demotions. node may be nil.
func (s *shared) demotionsOf(node *catalog.Node, r *demotion.Report, link string) (all []partitions.Demotion) {
	add := func(cause partitions.DemotionCause, since id.Timestamp, evidence string) {
		all = append(all, partitions.Demotion{Cause: cause, Since: since, Evidence: evidence})
	}
	if r.DiskSince != 0 {
		add(partitions.DemotedDisk, r.DiskSince, "its disk is full or stalled")
	}
	if r.LinkSince != 0 {
		add(partitions.DemotedLink, r.LinkSince, link)
	}
	if node == nil {
		return all
	}
	switch d := node.Demotion; d.Cause {
	case partitions.DemotedByOperator:
		add(d.Cause, d.Since, "an operator demoted it")
	case partitions.DemotedSlow:
		add(d.Cause, d.Since, fmt.Sprintf("%v; it leads again after %v at normal speed",
			d.Evidence, demotion.Probation(s.limits.PromoteAfter, d)))
	}
	return all
}

func linkEvidence(links []partitions.BrokenLink, n id.Node) string {
	for _, l := range links {
		if l.A == n || l.B == n {
			return l.String()
		}
	}
	return fmt.Sprintf("one of its links was broken within the last %v", linkHoldTicks*tickTime)
}
