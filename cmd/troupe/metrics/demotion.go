package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

var (
	demotedSinceDesc = gauge("troupe_actors_demoted_since_timestamp_seconds",
		"Unix time since which this broker has been demoted for a cause (slow, operator, link or disk), or 0.",
		"broker", "cause")
	demotionLatencyDesc = gauge("troupe_actors_demotion_latency_seconds",
		"The latencies for which this broker is demoted as slow, or 0: a round_trip and a disk write, of itself "+
			"and of its peers.", "of", "step")
	brokenLinksDesc = gauge("troupe_actors_broken_links",
		"Brokers that this broker cannot reach, although a third broker reaches both.")
)

// collectDemotion exports this broker's demotions and broken links.
func collectDemotion(to chan<- prometheus.Metric, cluster *protocol.DescribeClusterResponse, state *catalog.State) {
	send := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	since, cutOff := map[string]float64{}, 0
	for _, n := range cluster.Nodes {
		if n.CutOff {
			cutOff++
		}
		if n.Node == cluster.Self {
			for _, d := range n.Demotions {
				since[d.Cause] = float64(d.Since) / 1e3
			}
		}
	}
	send(brokenLinksDesc, float64(cutOff))
	for cause := partitions.DemotedSlow; cause <= partitions.DemotedDisk; cause++ {
		send(demotedSinceDesc, since[cause.String()], cluster.Self.String(), cause.String())
	}
	var e catalog.Slowness
	if self := state.Nodes[cluster.Self]; self != nil {
		e = self.Demotion.Evidence
	}
	send(demotionLatencyDesc, float64(e.RoundTrip)/1e6, "itself", "round_trip")
	send(demotionLatencyDesc, float64(e.PeerRoundTrip)/1e6, "peers", "round_trip")
	send(demotionLatencyDesc, float64(e.Write)/1e6, "itself", "write")
	send(demotionLatencyDesc, float64(e.PeerWrite)/1e6, "peers", "write")
}
