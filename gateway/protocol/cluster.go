package protocol

import (
	"math"

	"troupe/partitions/id"
)

// DescribeClusterRequest asks how the cluster is, as the broker asked sees it.
type DescribeClusterRequest struct{}

// DescribeClusterResponse describes the cluster as the responding broker sees it.
type DescribeClusterResponse struct {
	Cluster       id.Cluster
	Epoch         string    // epoch of the last catalog recovery, or empty if there was none
	Self          id.Node   // the responding broker
	Catalog       id.Offset // the broker's catalog offset
	Topics        int64     // number of topics, excluding internal topics
	Partitions    int64     // number of partitions in those topics
	Leaderless    int64     // partitions with no known live leader, including internal ones
	CatalogLeader id.Node   // live leader of the catalog, or 0 if none is known
	Level         int64     // the cluster's feature level, or 0 if the broker is too old to report it
	NextLevel     int64     // the next feature level if any broker supports it, otherwise 0
	// Behind describes the brokers that block NextLevel, in human-readable form. If it is empty,
	// the level rises automatically.
	Behind []string
	Nodes  []ClusterNode
	// Notices are advice for the administrator. Unlike problems, they do not make the cluster
	// unhealthy.
	Notices []string
	// UnderReplicated counts the partitions, including internal ones, that have a live leader and a
	// replica that is down or catching up. It is a lower bound if a leader's own count is unknown.
	UnderReplicated int64
}

// ClusterNode describes one broker.
type ClusterNode struct {
	Node     id.Node
	Gateway  string // host:port of the native listener
	Version  string
	Alive    bool
	Problems []string // human-readable problems that the broker last reported
	State    string   // "active", "draining" or "gone"; empty if the broker is not in the catalog
	Rack     string   // empty if not set
	Replicas int64    // number of assigned replicas, including internal ones
	Leaders  int64    // number of partitions it is known to lead, including internal ones
	// AgeMillis is the time since the broker reported this information. It is -1 if the broker
	// never has, and 0 for the responding broker.
	AgeMillis int64
	// Number is the broker id that Kafka clients see in per-broker mode. It is never reused. It is
	// -1 below feature level 2.
	Number int64
	Kafka  string // host:port of the Kafka listener; empty if it is off or unknown
	Peer   string // host:port for peer connections; empty if unknown
	// DiskFree, DiskTotal and DiskReserve describe the disk of the data directory, in bytes. All are 0
	// if unknown: the broker is down, or is not the responding one and the feature level is below 5.
	DiskFree, DiskTotal, DiskReserve int64
	// UnderReplicated counts the under-replicated partitions that the broker leads, or is -1 if unknown.
	UnderReplicated int64
}

// API returns APIDescribeCluster.
func (*DescribeClusterRequest) API() API { return APIDescribeCluster }

// API returns APIDescribeCluster.
func (*DescribeClusterResponse) API() API { return APIDescribeCluster }

func (m *DescribeClusterRequest) encode(w *writer) { w.fields(0) }

func (m *DescribeClusterRequest) decode(r *reader) { r.fields(func(string) bool { return false }) }

func (m *DescribeClusterResponse) encode(w *writer) {
	w.fields(14)
	w.putStr("cluster", m.Cluster.String())
	w.putStr("epoch", m.Epoch)
	w.putNode("self", m.Self)
	w.putInt("catalog", int64(m.Catalog))
	w.putInt("topics", m.Topics)
	w.putInt("partitions", m.Partitions)
	w.putInt("leaderless", m.Leaderless)
	w.putNode("catalog_leader", m.CatalogLeader)
	w.putInt("level", m.Level)
	w.putInt("next_level", m.NextLevel)
	w.putStrings("behind", m.Behind)
	w.putStrings("notices", m.Notices)
	w.putInt("under_replicated", m.UnderReplicated)
	w.putList("nodes", len(m.Nodes))
	for _, n := range m.Nodes {
		w.fields(17)
		w.putNode("node", n.Node)
		w.putStr("gateway", n.Gateway)
		w.putStr("version", n.Version)
		w.putBool("alive", n.Alive)
		w.putStrings("problems", n.Problems)
		w.putStr("state", n.State)
		w.putStr("rack", n.Rack)
		w.putInt("replicas", n.Replicas)
		w.putInt("leaders", n.Leaders)
		w.putInt("age_ms", n.AgeMillis)
		w.putInt("number", n.Number)
		w.putStr("kafka", n.Kafka)
		w.putStr("peer", n.Peer)
		w.putInt("disk_free", n.DiskFree)
		w.putInt("disk_total", n.DiskTotal)
		w.putInt("disk_reserve", n.DiskReserve)
		w.putInt("under_replicated", n.UnderReplicated)
	}
}

func (m *DescribeClusterResponse) decode(r *reader) {
	*m = DescribeClusterResponse{}
	r.fields(func(key string) bool {
		switch key {
		case "cluster":
			m.Cluster = id.Cluster(r.hex())
		case "epoch":
			m.Epoch = r.str()
		case "self":
			m.Self = r.node()
		case "catalog":
			m.Catalog = r.offset()
		case "topics":
			m.Topics = r.int(0, maxInt64)
		case "partitions":
			m.Partitions = r.int(0, maxInt64)
		case "leaderless":
			m.Leaderless = r.int(0, maxInt64)
		case "catalog_leader":
			m.CatalogLeader = r.node()
		case "level":
			m.Level = r.int(0, math.MaxUint16)
		case "next_level":
			m.NextLevel = r.int(0, math.MaxUint16)
		case "behind":
			m.Behind = r.strings(maxAnswers)
		case "notices":
			m.Notices = r.strings(maxAnswers)
		case "under_replicated":
			m.UnderReplicated = r.int(0, maxInt64)
		case "nodes":
			m.Nodes = listOf[ClusterNode](r, maxAnswers)
		default:
			return false
		}
		return true
	})
}

func (n *ClusterNode) decode(r *reader) {
	n.Number, n.UnderReplicated = -1, -1
	r.fields(func(key string) bool {
		switch key {
		case "node":
			n.Node = r.node()
		case "gateway":
			n.Gateway = r.str()
		case "version":
			n.Version = r.str()
		case "alive":
			n.Alive = r.bool()
		case "problems":
			n.Problems = r.strings(maxAnswers)
		case "state":
			n.State = r.str()
		case "rack":
			n.Rack = r.str()
		case "replicas":
			n.Replicas = r.int(0, maxInt64)
		case "leaders":
			n.Leaders = r.int(0, maxInt64)
		case "age_ms":
			n.AgeMillis = r.int(-1, maxInt64)
		case "number":
			n.Number = r.int(-1, maxInt32)
		case "kafka":
			n.Kafka = r.str()
		case "peer":
			n.Peer = r.str()
		case "disk_free":
			n.DiskFree = r.int(0, maxInt64)
		case "disk_total":
			n.DiskTotal = r.int(0, maxInt64)
		case "disk_reserve":
			n.DiskReserve = r.int(0, maxInt64)
		case "under_replicated":
			n.UnderReplicated = r.int(-1, maxInt64)
		default:
			return false
		}
		return true
	})
}
