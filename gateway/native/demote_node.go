package native

import (
	"fmt"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

var demoteNodeAPI = api{
	number: protocol.APIDemoteNode, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).demoteNode),
}

// demoteNode demotes or promotes a broker.
func (s *Session) demoteNode(c call, r *protocol.DemoteNodeRequest, _ exchange.CatalogView) {
	what, respond := "broker demoted", s.nodeCompletion(c, r.Node, &protocol.DemoteNodeResponse{})
	if !r.On {
		what = "broker promoted"
	}
	s.broker.Demote(catalog.Demote{Node: r.Node, On: r.On}, func(err error) {
		exchange.AuditChange(s.identity, err, what, "broker", r.Node.String())
		respond(err)
	})
}

func demotionsOf(n partitions.NodeView) (all []protocol.Demotion) {
	for _, d := range n.Demotions {
		all = append(all, protocol.Demotion{Cause: d.Cause.String(), Since: d.Since, Evidence: d.Evidence})
	}
	return all
}

// demotionNotices returns a notice for each demotion. A bad disk or link is also a problem, which has
// the next step.
func demotionNotices(view partitions.ClusterView) (all []string) {
	for _, n := range view.Nodes {
		for _, d := range n.Demotions {
			since := time.UnixMilli(int64(d.Since)).UTC().Format(time.RFC3339)
			text := fmt.Sprintf("broker %v has been demoted since %s: %s", n.Node, since, d.Evidence)
			switch d.Cause {
			case partitions.DemotedByOperator:
				text += fmt.Sprintf("; run `troupe cluster promote %v` to let it lead again", n.Node)
			case partitions.DemotedSlow:
				text += "; check its disk, network and CPU"
			}
			all = append(all, text)
		}
	}
	return all
}
