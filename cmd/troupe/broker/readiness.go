package broker

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"troupe/actors"
	"troupe/gateway/native"
	"troupe/gateway/tools/health"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// unready is a reason why the broker is not ready.
type unready struct {
	reason string
	// shared is set if the cause may affect every broker until an operator acts. A load balancer that
	// honoured it would cut clients off from all that still works, and the operator from the remedy.
	shared bool
}

// readiness is the response of /readyz.
type readiness struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`  // why the broker is not ready
	Problems []string `json:"problems"` // unavailable partitions; the others may work
}

// reasons returns why the broker is not ready. It is empty if it is.
func (s *httpServer) reasons() []string { return s.reasonsFor("") }

// reasonsFor is like reasons, for a value of the parameter "for". Unknown values are ignored.
func (s *httpServer) reasonsFor(purpose string) []string {
	p := s.probes.Load()
	if p == nil {
		p = &probeState{unusable: cmp.Or(s.waitReason(false), s.expected(), "the broker is not serving clients")}
	}
	why, routing := "", true
	switch purpose {
	case "clients":
		why = p.unusable
	case "kubernetes":
		why = cmp.Or(p.unusable, p.pod)
	case "restart":
		if why, routing = cmp.Or(p.unusable, s.waitReason(false), p.unsynced), false; why == "" {
			why = degradedReason(s.node.Load().Router())
		}
	default:
		routing = purpose == "routing"
		if why = s.waitReason(routing); !routing { // all brokers that run can lack a majority
			why = cmp.Or(why, p.cutOff)
		}
		why = cmp.Or(p.outvoted, why)
	}
	if why == "" {
		return s.faults(routing)
	}
	return append([]string{why}, s.faults(routing)...)
}

// waitReason returns what the broker's startup or shutdown waits for, or "". If routing is set, it
// omits a shared reason.
func (s *httpServer) waitReason(routing bool) string {
	if waiting := s.waiting.Load(); waiting != nil && !(routing && waiting.shared) {
		return waiting.reason
	}
	return ""
}

// degradedReason returns why no broker may stop according to the brokers' latest reports, or "".
func degradedReason(router *actors.Router) string {
	view := router.Brokers()
	if why := absenceReason(router.Catalog(), view); why != "" {
		return why
	}
	if h := health.Assess(native.DescribeCluster(router)); h.UnderReplicated+h.Leaderless > 0 {
		return "some partitions are under-replicated or offline" + doNotStop
	}
	for _, n := range view.Nodes {
		if n.Alive && n.Startup.Delayed {
			return fmt.Sprintf("maintenance.leader_delay has not passed since broker %v started", n.Node) + doNotStop
		}
	}
	return ""
}

// faults returns the reasons that only an operator can remove. If routing is set, it omits the shared ones.
func (s *httpServer) faults(routing bool) []string {
	reasons := []string{}
	if node := s.node.Load(); node != nil {
		if node.Removed() {
			reasons = append(reasons, "this broker was decommissioned: stop it")
		}
		if fenced := node.Fenced(); fenced != "" {
			reasons = append(reasons, fenced)
		}
		if full := node.Full(); full != "" && (!routing || peerHasSpace(node.Router().Brokers(), node.Router().Catalog())) {
			reasons = append(reasons, full)
		}
	}
	return reasons
}

// peerHasSpace reports whether another running broker is known to accept writes. A disk counts as
// full until it has a tenth more than its reserve: see partitions.Reserve.
func peerHasSpace(view partitions.ClusterView, state *catalog.State) bool {
	return slices.ContainsFunc(view.Nodes, func(n partitions.NodeView) bool {
		member, u := state.Nodes[n.Node], n.Usage
		return n.Node != view.Self && member != nil && member.State != catalog.Gone &&
			u != nil && u.DiskFree > u.DiskReserve+u.DiskReserve/10
	})
}

// ready serves /readyz, which reports whether clients may be routed here and the next broker may be
// restarted. Every replica must have caught up once since startup (see catchUp), and the disk must
// not be full. Of later problems, only being cut off makes the broker unready, because otherwise its
// clients would be no better off elsewhere. ?for=routing ignores the causes that all brokers may share.
// ?for=clients and ?for=restart each answer one of the two questions; for ?for=kubernetes, see prober.
// It never needs a login, but names nothing to a client that may not describe the cluster.
func (s *httpServer) ready(w http.ResponseWriter, req *http.Request) {
	r := readiness{Reasons: s.reasonsFor(req.URL.Query().Get("for")), Problems: []string{}}
	if others := s.expected(); others != "" {
		r.Problems = append(r.Problems, others)
	}
	if node := s.node.Load(); node != nil {
		if client, state := s.console.Describer(req), node.Router().Catalog(); client != nil {
			r.Reasons, r.Problems = client.HideNames(state, r.Reasons), append(r.Problems, client.HideNames(state, node.Problems())...)
		} else {
			r.Reasons, r.Problems = withoutPartitions(r.Reasons), append(r.Problems, publicProblems(node)...)
		}
		down := health.Assess(native.DescribeCluster(node.Router())).Cause()
		if down != "" && !slices.ContainsFunc(r.Problems, func(p string) bool { return strings.HasPrefix(p, down) }) {
			r.Problems = append([]string{down + ": run `troupe cluster status` for details"}, r.Problems...)
		}
	}
	status := http.StatusOK
	r.Ready = len(r.Reasons) == 0
	if !r.Ready {
		status = http.StatusServiceUnavailable
	}
	writeJSON(w, status, r)
}
