package protocol

import (
	"math"

	"troupe/partitions/id"
)

// DescribeClusterRequest requests the state of the cluster.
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
	// BrokenLinks are also among the Problems of one of their ends.
	BrokenLinks []BrokenLink
	// CutOff counts the partitions, including internal ones, whose leader is or may be a broker that is
	// cut off. They are not Leaderless. CatalogCutOff reports whether the catalog is one of them.
	CutOff        int64
	CatalogCutOff bool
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
	// CutOff is set if the broker is alive, but its link to the responding broker is broken. Its problems
	// and disk are then unknown, and Leaders may be outdated.
	CutOff bool
	// Demotions has the reasons why the broker should not lead, the most severe first.
	Demotions []Demotion
}

// API returns APIDescribeCluster.
func (*DescribeClusterRequest) API() API { return APIDescribeCluster }

// API returns APIDescribeCluster.
func (*DescribeClusterResponse) API() API { return APIDescribeCluster }

func (*DescribeClusterRequest) encode(w *writer) { w.put(nil) }
func (*DescribeClusterRequest) decode(r *reader) { r.get(nil) }

func (m *DescribeClusterResponse) layout() []field {
	return []field{
		hexField("cluster", &m.Cluster),
		textField("epoch", &m.Epoch),
		nodeField("self", &m.Self),
		offsetField("catalog", &m.Catalog),
		intField("topics", &m.Topics, 0),
		intField("partitions", &m.Partitions, 0),
		intField("leaderless", &m.Leaderless, 0),
		nodeField("catalog_leader", &m.CatalogLeader),
		rangeField("level", &m.Level, 0, math.MaxUint16),
		rangeField("next_level", &m.NextLevel, 0, math.MaxUint16),
		textsField("behind", &m.Behind, maxResponseItems),
		textsField("notices", &m.Notices, maxResponseItems),
		intField("under_replicated", &m.UnderReplicated, 0),
		intField("cut_off", &m.CutOff, 0),
		boolField("catalog_cut_off", &m.CatalogCutOff),
		listField("broken_links", &m.BrokenLinks, maxResponseItems),
		listField("nodes", &m.Nodes, maxResponseItems),
	}
}

func (m *DescribeClusterResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeClusterResponse) decode(r *reader) { readStruct(r, m) }

func (m *ClusterNode) layout() []field {
	return []field{
		nodeField("node", &m.Node),
		textField("gateway", &m.Gateway),
		textField("version", &m.Version),
		boolField("alive", &m.Alive),
		textsField("problems", &m.Problems, maxResponseItems),
		textField("state", &m.State),
		textField("rack", &m.Rack),
		intField("replicas", &m.Replicas, 0),
		intField("leaders", &m.Leaders, 0),
		intField("age_ms", &m.AgeMillis, -1),
		rangeField("number", &m.Number, -1, math.MaxInt32),
		textField("kafka", &m.Kafka),
		textField("peer", &m.Peer),
		intField("disk_free", &m.DiskFree, 0),
		intField("disk_total", &m.DiskTotal, 0),
		intField("disk_reserve", &m.DiskReserve, 0),
		intField("under_replicated", &m.UnderReplicated, -1),
		boolField("cut_off", &m.CutOff),
		listField("demotions", &m.Demotions, maxResponseItems),
	}
}

func (m *ClusterNode) setDefaults() { m.Number, m.UnderReplicated = -1, -1 }
