package console

import (
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// clusterPage is the home page: the brokers and the cluster's problems.
type clusterPage struct {
	*protocol.DescribeClusterResponse
	Problems     []string
	Brokers      []brokerRow
	Alive, Known int
	Racks        bool
	Empty        bool // no topic has been created yet
	First        string
	Busiest      []busyTopic
	Records      int64
	RecordsExact bool
	MaxRecords   int64
	// UnderReplicatedText is the count, with "at least" if a broker has not reported its share.
	UnderReplicatedText string
	Warnings            []string // about mirrors
	Charts              []*chart
}

// brokerRow is one broker.
type brokerRow struct {
	protocol.ClusterNode
	Short, LastSeen, Sign, Word string
	Local, Gone                 bool
	Disk                        *health.Disk // nil if the broker has not reported it
	Demoted                     []health.Demotion
}

func (v *visit) cluster() error {
	view, err := v.clusterView()
	if err != nil {
		return err
	}
	if view.Self == 0 { // the user may not describe the cluster
		return v.redirect("/topics")
	}
	notices, warnings := v.mirrorNotices()
	view.Notices = append(view.Notices, notices...)
	assessed := health.Assess(view)
	p := &clusterPage{
		DescribeClusterResponse: view, Problems: assessed.Problems, Empty: view.Topics == 0,
		UnderReplicatedText: assessed.UnderReplicatedText(), Warnings: warnings,
	}
	for _, n := range view.Nodes {
		row := v.brokerRow(n)
		p.Brokers = append(p.Brokers, row)
		if !row.Gone {
			p.Known++
		}
		if n.Alive && !row.Gone {
			p.Alive++
		}
		p.Racks = p.Racks || n.Rack != ""
	}
	if p.Busiest, p.Records, p.RecordsExact, err = v.busiest(); err != nil {
		return err
	}
	for _, t := range p.Busiest {
		p.MaxRecords = max(p.MaxRecords, t.Records)
	}
	if !p.Empty {
		p.Charts = []*chart{v.throughputChart("")}
		if lag := v.lagChart("", ""); lag.Path != "" || lag.OverLimit {
			p.Charts = append(p.Charts, lag)
		}
	}
	p.First = "troupe topic create hello --partitions 3" + v.brokerFlag()
	return v.show("cluster", &pageData{Title: "Cluster", Section: "cluster", Command: "cluster status", Live: true, Data: p})
}

// brokerRow summarizes a broker's state as an icon and a label.
func (v *visit) brokerRow(n protocol.ClusterNode) brokerRow {
	row := brokerRow{ClusterNode: n, Short: v.short[n.Node], Local: n.Node == v.view.Self, Gone: n.State == catalog.Gone.String(), Sign: "good", Word: "alive"}
	if n.DiskTotal > 0 {
		row.Disk = &health.Disk{Used: max(0, n.DiskTotal-n.DiskFree), Free: n.DiskFree, Total: n.DiskTotal, Reserve: n.DiskReserve}
	}
	switch {
	case row.Gone:
		row.Sign, row.Word = "off", "decommissioned"
	case !n.Alive:
		row.Sign, row.Word = "bad", "down"
	case n.CutOff:
		row.Sign, row.Word = "warn", "cut off"
	case n.State == catalog.Draining.String():
		row.Sign, row.Word = "busy", "draining"
	case len(n.Problems) > 0:
		row.Sign, row.Word = "warn", "alive, "+plural(len(n.Problems), "problem")
	}
	if row.Demoted = health.DemotionsOf(n); len(row.Demoted) > 0 {
		row.Word += ", demoted"
		if row.Sign == "good" {
			row.Sign = "warn"
		}
	}
	switch age := time.Duration(n.AgeMillis) * time.Millisecond; {
	case n.AgeMillis < 0:
		row.LastSeen = "never"
	case row.Local || age < 5*time.Second: // brokers report every few seconds
		row.LastSeen = "now"
	default:
		row.LastSeen = span(age) + " ago"
	}
	return row
}

// movesPage lists the running, pending and deferred reassignments.
type movesPage struct {
	Lists    []moveList
	Left     string      // the bytes and the time left
	Off      bool        // automatic balancing is off
	Quiet    bool        // there are no moves of any kind
	Deferred bool        // some moves wait for a broker that is down
	Down     []brokerRow // brokers that are down and still have replicas assigned
}

type moveList struct {
	Title, Explained string
	Under            bool // the moves are running, so they show progress instead of a reason
	Moves            []moveRow
	More             int
}

type moveRow struct {
	protocol.PlannedMove
	From, To []string
	Lacks    string // the lag of the new replicas
}

// maxMoves is the number of moves shown per list.
const maxMoves = 100

func (v *visit) moves() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	plan := new(protocol.PlanMovesResponse)
	if err := v.request(v.r.Context(), &protocol.PlanMovesRequest{}, plan); err != nil {
		return err
	}
	progress, err := v.progress(plan.Moving)
	if err != nil {
		return err
	}
	p := &movesPage{Deferred: len(plan.Held) > 0 && !plan.BalancingOff, Quiet: len(plan.Moving)+len(plan.Next)+len(plan.Held) == 0, Lists: []moveList{
		{Title: "In progress", Under: true, Explained: "Old replicas are removed only after the new ones are in sync."},
		{Title: "Pending", Explained: "The cluster starts these reassignments automatically, in this order."},
		{Title: "Deferred", Explained: "These reassignments improve balance or free disk space. They wait while " +
			"a broker is down or automatic balancing is off. To start them now, run troupe cluster rebalance."},
	}}
	p.Quiet = p.Quiet && plan.Hidden == 0
	p.Left, p.Off = health.WorkLeft(plan), plan.BalancingOff
	for _, n := range v.view.Nodes {
		if !n.Alive && n.Replicas > 0 {
			p.Down = append(p.Down, v.brokerRow(n))
		}
	}
	for i, moves := range [][]protocol.PlannedMove{plan.Moving, plan.Next, plan.Held} {
		p.Lists[i].More = max(0, len(moves)-maxMoves)
		for _, m := range moves[:min(len(moves), maxMoves)] {
			row := moveRow{PlannedMove: m, From: v.names(m.From), To: v.names(m.To)}
			if i == 0 {
				row.Lacks = progress[id.Partition{Topic: m.TopicID, Number: m.Partition}]
			}
			p.Lists[i].Moves = append(p.Lists[i].Moves, row)
		}
	}
	return v.show("moves", &pageData{
		Title: "Reassignments", Section: "moves", Command: "cluster rebalance --dry-run", Live: true, Data: p,
	})
}

// maxMovingTopics limits the topics whose leaders are queried for reassignment progress.
const maxMovingTopics = 10

// progress returns, for each moving partition, how many records its new replicas still need.
func (v *visit) progress(moving []protocol.PlannedMove) (map[id.Partition]string, error) {
	all, described := map[id.Partition]string{}, map[id.TopicID]bool{}
	for _, m := range moving {
		if described[m.TopicID] || len(described) == maxMovingTopics {
			continue
		}
		described[m.TopicID] = true
		topic, err := v.describeTopic(m.Topic)
		if err != nil {
			return nil, err
		}
		for _, p := range topic.Partitions {
			for _, member := range p.Members {
				if member.Role == "learner" || member.Role == "joining" {
					all[id.Partition{Topic: m.TopicID, Number: p.Partition}] = lagText(member)
				}
			}
		}
	}
	return all, nil
}

func lagText(m protocol.DescribedReplica) string {
	if m.Lacks < 0 {
		return "starting"
	}
	return plural(m.Lacks, "record")
}

// names returns the short names of brokers.
func (v *visit) names(nodes []id.Node) []string {
	var all []string
	for _, n := range nodes {
		name, known := v.short[n]
		if !known { // it is gone
			name = n.String()[:6]
		}
		all = append(all, name)
	}
	return slices.Clip(all)
}
