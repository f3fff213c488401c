package health

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Cluster is a cluster as cluster status and, over HTTP, a broker show it to programs.
type Cluster struct {
	Cluster    string `json:"cluster"`
	Epoch      string `json:"epoch"` // empty: its catalog was never recovered
	Asked      string `json:"asked"` // the broker whose view it is
	Healthy    bool   `json:"healthy"`
	Brokers    int    `json:"brokers"` // that the cluster has not let go of
	Topics     int64  `json:"topics"`
	Partitions int64  `json:"partitions"`
	Leaderless int64  `json:"leaderless"`
	// UnderReplicated is a lower bound if the count of a live broker that leads partitions is null.
	UnderReplicated int64 `json:"under_replicated"`
	FeatureLevel
	Nodes    []Node   `json:"nodes"`
	Problems []string `json:"problems"`
	Notices  []string `json:"notices"` // advice that does not affect Healthy

	down int // of Brokers
}

// Node is one broker as --output json shows it.
type Node struct {
	Node       string   `json:"node"`
	Gateway    string   `json:"gateway"`
	Peer       string   `json:"peer"`   // where other brokers reach it, which tells on which machine it is; empty: that is not known
	Kafka      string   `json:"kafka"`  // where clients connect that speak Kafka's protocol; empty: nowhere, or that is not known
	Number     *int64   `json:"number"` // by which Kafka's clients know it, where every broker is advertised to them; null: it has none yet
	Version    string   `json:"version"`
	Alive      bool     `json:"alive"`
	AgeSeconds *float64 `json:"age_seconds"`     // since it told what is said of it; null: it never has
	State      string   `json:"state,omitempty"` // whether it may hold replicas
	Rack       string   `json:"rack,omitempty"`
	RackBase64 string   `json:"rack_base64,omitempty"` // where it is no UTF-8
	Replicas   int64    `json:"replicas"`
	Leaders    int64    `json:"leaders"`
	Asked      bool     `json:"asked"`
	Problems   []string `json:"problems"`

	Disk            *Disk  `json:"disk"`             // null if unknown
	UnderReplicated *int64 `json:"under_replicated"` // of the partitions that it leads; null if unknown
}

func nodeOf(n protocol.ClusterNode, asked bool) Node {
	one := Node{
		Node: n.Node.String(), Gateway: n.Gateway, Peer: n.Peer, Kafka: n.Kafka, Version: n.Version, Alive: n.Alive, State: n.State, Rack: n.Rack, RackBase64: terminal.CodedText(n.Rack),
		Replicas: n.Replicas, Leaders: n.Leaders, Asked: asked, Problems: append([]string{}, n.Problems...),
	}
	one.Disk = diskOf(n)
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

// gone tells that the broker was let go for ever: it is nobody's problem that it is not there.
func (n Node) gone() bool { return n.State == catalog.Gone.String() }

// seen says in which state the broker asked sees it.
func (n Node) seen() string {
	switch {
	case n.gone():
		return "gone"
	case !n.Alive:
		return "down"
	case n.State == catalog.Draining.String():
		return "alive, draining"
	}
	return "alive"
}

// Heard says how old is what is said of it.
func (n Node) Heard() string {
	switch {
	case n.Asked:
		return "now"
	case n.AgeSeconds == nil:
		return "never"
	}
	return fmt.Sprintf("%.1f s ago", *n.AgeSeconds)
}

// Assess tells how a cluster is, and everything that is wrong with it: first what cannot be done, with its cause.
func Assess(cluster *protocol.DescribeClusterResponse) Cluster {
	h := Cluster{
		Cluster: cluster.Cluster.String(), Epoch: cluster.Epoch, Asked: cluster.Self.String(), Topics: cluster.Topics, Partitions: cluster.Partitions,
		Leaderless: cluster.Leaderless, FeatureLevel: featureLevelOf(cluster), Nodes: []Node{}, Problems: []string{},
		Notices: append([]string{}, cluster.Notices...), UnderReplicated: cluster.UnderReplicated,
	}
	var all []id.Node
	others, heard := false, false
	for _, n := range cluster.Nodes {
		all = append(all, n.Node)
		if n.Node != cluster.Self && n.State != catalog.Gone.String() {
			others, heard = true, heard || n.Alive && n.AgeMillis >= 0
		}
	}
	short := ShortNodes(all)
	var down, told []string
	var damaged damageLines
	known := func(problem string) bool { // that a broker does not answer, which is down for everybody
		return slices.ContainsFunc(cluster.Nodes, func(n protocol.ClusterNode) bool {
			return !n.Alive && strings.HasPrefix(problem, "broker "+n.Node.String()+" does not answer")
		})
	}
	for _, n := range cluster.Nodes {
		node := nodeOf(n, n.Node == cluster.Self)
		if node.gone() {
			node.Problems = []string{} // whatever it says is wrong there is over for the cluster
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
				awaitsElection := cluster.Leaderless > 0 && strings.HasSuffix(p, " until a leader is elected")
				if !damaged.add(node.Node, p) && !known(p) && !awaitsElection {
					told = append(told, "broker "+node.Node+": "+p)
				}
			}
		}
		h.Brokers++
	}
	cause := h.Cause()
	for _, unled := range leaderless(cluster) {
		if cause != "" {
			unled = cause + ": " + unled
		}
		h.Problems = append(h.Problems, unled)
	}
	if others && !heard {
		h.Problems = append(h.Problems, "broker "+h.Asked+" cannot reach any other broker: "+
			"either the others are down or this broker is isolated; check its log for peer connection errors, or "+
			"query another broker with --broker")
	}
	for _, p := range slices.Concat(down, damaged.lines(), told) {
		if same, _ := partitions.CutBrokersDown(p); cause == "" || same != cause { // or else it is said already
			h.Problems = append(h.Problems, p)
		}
	}
	h.Healthy = len(h.Problems) == 0
	return h
}

// Cause says how many brokers are down, as the first words of what that is the cause of; "" where none is.
func (h Cluster) Cause() string { return partitions.BrokersDown(h.down, h.Brokers) }

// leaderless tells what has no leader, and what cannot be done for that.
func leaderless(cluster *protocol.DescribeClusterResponse) (all []string) {
	n := cluster.Leaderless
	if cluster.CatalogLeader == 0 {
		n-- // the catalog's own partition, which has a line of its own
		all = append(all, "the catalog has no leader, so topics cannot be created, altered or reassigned. Start the "+
			"brokers listed by `troupe cluster partitions __catalog`. If a majority of those brokers is permanently "+
			"lost, see `troupe cluster recover --help`")
	}
	if n > 0 {
		all = append(all, terminal.Plural(n, "partition")+" without a leader and unavailable for writes; "+
			"run `troupe cluster partitions --unsettled` for details, and `troupe partition recover --all --dry-run` "+
			"to see which need a recovery")
	}
	return all
}

// Want adds a problem where fewer brokers than an operator wants are there.
func (h *Cluster) Want(brokers int) {
	if there := h.Brokers - h.down; there < brokers {
		h.Problems = append([]string{fmt.Sprintf(
			"only %d of %d expected brokers are up; start the others with --join and check their logs",
			there, brokers)}, h.Problems...)
		h.Healthy = false
	}
}

// downText tells of a broker that is down, why as far as is known, and what to do about it.
func downText(down protocol.ClusterNode, cluster *protocol.DescribeClusterResponse, short map[id.Node]string) string {
	what := fmt.Sprintf("broker %v is down", down.Node)
	if len(down.Problems) > 0 {
		what += " (" + strings.Join(down.Problems, "; ") + ")"
	}
	if cluster.CatalogLeader == 0 { // which would have to decide to let it go
		return what + "; check its log and restart it with the same data directory"
	}
	dismiss := "`troupe cluster decommission " + short[down.Node] + "`"
	if down.State == catalog.Draining.String() && down.Replicas == 0 {
		return fmt.Sprintf("%s and has been drained; remove it with %s, or restart it", what, dismiss)
	}
	for _, n := range cluster.Nodes {
		if n.Alive && n.Node != down.Node && n.Gateway != "" && n.Gateway == down.Gateway {
			return fmt.Sprintf("%s, and broker %v now uses its address with a different data directory; "+
				"if broker %v has lost its data, remove it with %s",
				what, short[n.Node], short[down.Node], dismiss)
		}
	}
	return fmt.Sprintf("%s; check its log and restart it with the same data directory. If its data is lost, "+
		"start a new broker with an empty directory and --join, then run %s", what, dismiss)
}

// Print shows it to people, with so many problems at most.
func (h Cluster) Print(out io.Writer, most int) error {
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
	brokers := terminal.Plural(int64(h.Brokers), "broker")
	if h.down > 0 {
		brokers += fmt.Sprintf(" (%d down)", h.down)
	}
	fmt.Fprintf(out, "cluster %s: %s, %s, %s, %s\n%s\n", name, health, brokers,
		terminal.Plural(h.Topics, "topic"), terminal.Plural(h.Partitions, "partition"), h.FeatureLevel.text())
	fmt.Fprintf(out, "partitions: %s under-replicated, %d offline\n\n", h.UnderReplicatedText(), h.Leaderless)
	var rows [][]string
	for _, n := range h.Nodes {
		if n.gone() && !n.Alive {
			continue // a decommissioned broker is listed only until its process has stopped
		}
		rows = append(rows, []string{n.Node, cmp.Or(n.Peer, "-"), cmp.Or(n.Gateway, "-"), cmp.Or(n.Kafka, "-"), cmp.Or(n.Version, "-"), n.seen(), n.Heard(), n.Disk.String(), fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), fmt.Sprint(len(n.Problems))})
	}
	err := terminal.WriteTable(out, []string{"BROKER", "PEER", "NATIVE", "KAFKA", "VERSION", "STATE", "UPDATED",
		"DISK", "REPLICAS", "LEADERS", "PROBLEMS"}, rows)
	if err == nil && !h.Healthy {
		fmt.Fprintf(out, "\n%s\n", strings.Join(h.Problems[:min(len(h.Problems), most)], "\n"))
		err = terminal.WriteRest(out, len(h.Problems), most, "problem")
	}
	if err == nil && len(h.Notices) > 0 {
		_, err = fmt.Fprintf(out, "\nnotice: %s\n", strings.Join(h.Notices, "\nnotice: "))
	}
	return err
}
