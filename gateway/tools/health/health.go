package health

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Cluster is a cluster's status, as `troupe cluster status` and the /cluster endpoint show it in
// JSON.
type Cluster struct {
	Cluster    string `json:"cluster"`
	Epoch      string `json:"epoch"` // empty if the catalog was never recovered
	Asked      string `json:"asked"` // the broker that was queried
	Healthy    bool   `json:"healthy"`
	Brokers    int    `json:"brokers"` // excludes decommissioned brokers
	Topics     int64  `json:"topics"`
	Partitions int64  `json:"partitions"`
	Leaderless int64  `json:"leaderless"`
	// UnderReplicated is a lower bound if the count of a live broker that leads partitions is null.
	UnderReplicated int64 `json:"under_replicated"`
	FeatureLevel
	Nodes    []Node   `json:"nodes"`
	Problems []string `json:"problems"`
	Notices  []string `json:"notices"` // advice that does not affect Healthy

	BrokenLinks []BrokenLink `json:"broken_links"`
	// CutOff counts the partitions whose leader is or may be behind a broken link of the queried broker.
	CutOff int64 `json:"cut_off"`

	down int // how many of Brokers are down
}

// Node is one broker as --output json shows it.
type Node struct {
	Node       string   `json:"node"`
	Gateway    string   `json:"gateway"`
	Peer       string   `json:"peer"`   // the address for other brokers, which identifies the machine; empty if unknown
	Kafka      string   `json:"kafka"`  // the address for Kafka clients; empty if disabled or unknown
	Number     *int64   `json:"number"` // the Kafka broker ID in per-broker addressing; null if not assigned yet
	Version    string   `json:"version"`
	Alive      bool     `json:"alive"`
	AgeSeconds *float64 `json:"age_seconds"`     // the age of the broker's last report; null if it never reported
	State      string   `json:"state,omitempty"` // whether it may hold replicas
	Rack       string   `json:"rack,omitempty"`
	RackBase64 string   `json:"rack_base64,omitempty"` // set if Rack is not valid UTF-8
	Replicas   int64    `json:"replicas"`
	Leaders    int64    `json:"leaders"`
	Asked      bool     `json:"asked"`
	Problems   []string `json:"problems"`

	Disk            *Disk  `json:"disk"`             // null if unknown
	UnderReplicated *int64 `json:"under_replicated"` // of the partitions that it leads; null if unknown

	CutOff    bool       `json:"cut_off"`   // it is alive, but its link to the queried broker is broken
	Demotions []Demotion `json:"demotions"` // the most severe first
}

func nodeOf(n protocol.ClusterNode, queried bool) Node {
	one := Node{
		Node: n.Node.String(), Gateway: n.Gateway, Peer: n.Peer, Kafka: n.Kafka, Version: n.Version, Alive: n.Alive, State: n.State, Rack: n.Rack, RackBase64: display.CodedText(n.Rack),
		Replicas: n.Replicas, Leaders: n.Leaders, Asked: queried, Problems: append([]string{}, n.Problems...),
	}
	one.Disk, one.CutOff, one.Demotions = diskOf(n), n.CutOff, DemotionsOf(n)
	if n.UnderReplicated >= 0 {
		one.UnderReplicated = &n.UnderReplicated
	}
	if n.Number >= 0 {
		one.Number = &n.Number
	}
	if n.AgeMillis >= 0 {
		one.AgeSeconds = new(float64(n.AgeMillis) / 1000)
	}
	return one
}

// gone reports whether the broker was decommissioned, so that its absence is not a problem.
func (n Node) gone() bool { return n.State == catalog.Gone.String() }

// stateText returns the broker's state as the queried broker sees it.
func (n Node) stateText() string {
	switch {
	case n.gone():
		return "gone"
	case n.Alive && n.State == catalog.Draining.String():
		return n.Status() + ", draining"
	}
	return n.Status()
}

// Heard returns the age of the broker's last report as text.
func (n Node) Heard() string {
	switch {
	case n.Asked:
		return "now"
	case n.AgeSeconds == nil:
		return "never"
	}
	return fmt.Sprintf("%.1f s ago", *n.AgeSeconds)
}

// Assess returns a cluster's health and all its problems. Unavailability comes first, with its
// cause. Only mixed versions precede it: they lose no replica, so no recovery is advised then.
func Assess(cluster *protocol.DescribeClusterResponse) Cluster {
	h := Cluster{
		Cluster: cluster.Cluster.String(), Epoch: cluster.Epoch, Asked: cluster.Self.String(), Topics: cluster.Topics, Partitions: cluster.Partitions,
		Leaderless: cluster.Leaderless, FeatureLevel: featureLevelOf(cluster), Nodes: []Node{}, Problems: []string{},
		Notices: append([]string{}, cluster.Notices...), UnderReplicated: cluster.UnderReplicated,
		BrokenLinks: brokenLinksOf(cluster), CutOff: cluster.CutOff,
	}
	var all []id.Node
	others, anyReachable := false, false
	for _, n := range cluster.Nodes {
		all = append(all, n.Node)
		if n.Node != cluster.Self && n.State != catalog.Gone.String() {
			others, anyReachable = true, anyReachable || n.Alive && n.AgeMillis >= 0
		}
	}
	short := ShortNodes(all)
	var down, reported []string
	var damaged damageLines
	explained := cluster.Leaderless > 0 || len(cluster.BrokenLinks) > 0 // why a replica may know no leader
	repeatsDown := func(problem string) bool {                          // downText covers the problem
		return slices.ContainsFunc(cluster.Nodes, func(n protocol.ClusterNode) bool {
			return !n.Alive && (strings.HasPrefix(problem, "broker "+n.Node.String()+" does not answer") ||
				strings.HasPrefix(problem, RefusalProblem(n.Node, "")))
		})
	}
	for _, n := range cluster.Nodes {
		node := nodeOf(n, n.Node == cluster.Self)
		if node.gone() {
			node.Problems = []string{} // its problems no longer affect the cluster
		}
		h.Nodes = append(h.Nodes, node)
		switch {
		case node.gone():
			continue
		case !node.Alive:
			h.down++
			down = append(down, downText(n, cluster, short))
		default:
			for _, p := range node.Problems {
				awaitsElection := explained && strings.HasSuffix(p, " until a leader is elected")
				if !damaged.add(node.Node, p) && !repeatsDown(p) && !awaitsElection {
					reported = append(reported, "broker "+node.Node+": "+p)
				}
			}
		}
		h.Brokers++
	}
	versions, rest := splitVersionProblems(slices.Concat(down, damaged.lines(), reported, cutOffLines(cluster)))
	cause, mixed := h.Cause(), len(versions) > 0
	h.Problems = append(h.Problems, versions...)
	for _, problem := range leaderless(cluster, !mixed && (h.down > 0 || len(damaged.all) > 0)) {
		if cause != "" {
			problem = cause + ": " + problem
		}
		h.Problems = append(h.Problems, problem)
	}
	if others && !anyReachable && !mixed {
		h.Problems = append(h.Problems, "broker "+h.Asked+" cannot reach any other broker: "+
			"either the others are down or this broker is isolated; check its log for peer connection errors, or "+
			"query another broker with --broker")
	}
	for _, p := range rest {
		if same, _ := partitions.CutBrokersDown(p); cause == "" || same != cause { // otherwise it is already listed
			h.Problems = append(h.Problems, p)
		}
	}
	h.Healthy = len(h.Problems) == 0
	return h
}

// Cause returns how many brokers are down, as a prefix for the resulting problems, or "" if none
// is.
func (h Cluster) Cause() string { return partitions.BrokersDown(h.down, h.Brokers) }

// leaderless describes what has no leader, and what is unavailable as a result. It mentions a recovery
// only if replicas may be lost: otherwise an election is running, or a link has just broken.
func leaderless(cluster *protocol.DescribeClusterResponse, mayBeLost bool) (all []string) {
	catalogStep, partitionStep := "Run `troupe cluster partitions __catalog` for details", ""
	if mayBeLost {
		catalogStep = "Start the brokers listed by `troupe cluster partitions __catalog`. If a majority of those " +
			"brokers is permanently lost, see `troupe cluster recover --help`"
		partitionStep = ", and `troupe partition recover --all --dry-run` to see which need a recovery"
	}
	n := cluster.Leaderless
	if cluster.CatalogLeader == 0 && !cluster.CatalogCutOff {
		n-- // the catalog's partition gets its own line
		all = append(all, "the catalog has no leader, so topics cannot be created, altered or reassigned. "+catalogStep)
	}
	if n > 0 {
		all = append(all, display.Plural(n, "partition")+" without a leader and unavailable for writes; "+
			"run `troupe cluster partitions --unsettled` for details"+partitionStep)
	}
	return all
}

// Want adds a problem if fewer than the given number of brokers are up.
func (h *Cluster) Want(brokers int) {
	if up := h.Brokers - h.down; up < brokers {
		h.Problems = append([]string{fmt.Sprintf(
			"only %d of %d expected brokers are up; start the others with --join and check their logs",
			up, brokers)}, h.Problems...)
		h.Healthy = false
	}
}

// downText describes a broker that is down, the cause if it is known, and the next step.
func downText(down protocol.ClusterNode, cluster *protocol.DescribeClusterResponse, short map[id.Node]string) string {
	what := fmt.Sprintf("broker %v is down", down.Node)
	successor := slices.IndexFunc(cluster.Nodes, func(n protocol.ClusterNode) bool {
		return n.Alive && n.Node != down.Node && n.Gateway != "" && n.Gateway == down.Gateway
	})
	// Once a member has taken the address, whatever was refused there no longer runs.
	if cause := refusalOf(cluster, down.Node); cause != "" && successor < 0 || strings.HasPrefix(cause, NewestRecords) {
		return what + ": " + cause
	}
	if len(down.Problems) > 0 {
		what += " (" + strings.Join(down.Problems, "; ") + ")"
	}
	if cluster.CatalogLeader == 0 { // decommissioning needs a catalog leader
		return what + "; check its log and restart it with the same data directory"
	}
	decommission := "`troupe cluster decommission " + short[down.Node] + "`"
	if down.State == catalog.Draining.String() && down.Replicas == 0 {
		return fmt.Sprintf("%s and has been drained; remove it with %s, or restart it", what, decommission)
	}
	if successor >= 0 {
		return fmt.Sprintf("%s, and broker %v now uses its address with a different data directory; "+
			"check that the right disk is mounted there. Only if broker %v has lost its data, remove it with %s",
			what, short[cluster.Nodes[successor].Node], short[down.Node], decommission)
	}
	return fmt.Sprintf("%s; check its log and restart it with the same data directory. If its data is lost, "+
		"start a new broker with an empty directory and --join, then run %s", what, decommission)
}

// Print writes the status as text, with at most maxProblems problems.
func (h Cluster) Print(out io.Writer, maxProblems int) error {
	health := "healthy"
	if !h.Healthy {
		health = "NOT HEALTHY"
	}
	name := h.Cluster
	if h.Epoch != "" {
		name += fmt.Sprintf(
			" (epoch %s: the catalog was recovered after losing its quorum; see `troupe topic describe __catalog`)",
			h.Epoch)
	}
	brokers := display.Plural(int64(h.Brokers), "broker")
	if h.down > 0 {
		brokers += fmt.Sprintf(" (%d down)", h.down)
	}
	fmt.Fprintf(out, "cluster %s: %s, %s, %s, %s\n%s\n", name, health, brokers,
		display.Plural(h.Topics, "topic"), display.Plural(h.Partitions, "partition"), h.FeatureLevel.text())
	fmt.Fprintf(out, "partitions: %s under-replicated, %d offline%s\n\n",
		h.UnderReplicatedText(), h.Leaderless, CutOffSuffix(h.CutOff))
	var rows [][]string
	for _, n := range h.Nodes {
		if n.gone() && !n.Alive {
			continue // a decommissioned broker is listed only until its process has stopped
		}
		rows = append(rows, []string{n.Node, cmp.Or(n.Peer, "-"), cmp.Or(n.Gateway, "-"), cmp.Or(n.Kafka, "-"), cmp.Or(n.Version, "-"), n.stateText(), n.Heard(), n.Disk.String(), fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), fmt.Sprint(len(n.Problems))})
	}
	err := display.WriteTable(out, []string{"BROKER", "PEER", "NATIVE", "KAFKA", "VERSION", "STATE", "UPDATED",
		"DISK", "REPLICAS", "LEADERS", "PROBLEMS"}, rows)
	if err == nil && !h.Healthy {
		fmt.Fprintf(out, "\n%s\n", strings.Join(h.Problems[:min(len(h.Problems), maxProblems)], "\n"))
		err = display.WriteRest(out, len(h.Problems), maxProblems, "problem")
	}
	if err == nil && len(h.Notices) > 0 {
		_, err = fmt.Fprintf(out, "\nnotice: %s\n", strings.Join(h.Notices, "\nnotice: "))
	}
	return err
}
