package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noProducer is a producer id that neither broker hands out during a test.
const noProducer = 900_000

// transactionsScene has the requests whose responses do not depend on a producer's state. The
// transactional id "idle" exists, and "unknown" does not.
func transactionsScene() scene {
	timeout := func(millis int32) *kmsg.InitProducerIDRequest {
		r := initProducer(new("timeouts"), -1, -1)
		r.TransactionTimeoutMillis = millis
		return r
	}
	list := func(change func(*kmsg.ListTransactionsRequest)) *kmsg.ListTransactionsRequest {
		r := kmsg.NewPtrListTransactionsRequest()
		change(r)
		return r
	}
	stranger, impostor, nameless := writer{"unknown", noProducer, 0}, writer{"idle", noProducer, 0}, writer{"", noProducer, 0}
	requests := []sceneRequest{
		{"a first session", []int16{4}, initProducer(new("idle"), -1, -1)},
		{"another producer's id", span(3, 5), initProducer(new("idle"), noProducer, 0)},
		{"a timeout of 0", span(0, 5), timeout(0)},
		{"a negative timeout", []int16{4}, timeout(-1)},
		{"a timeout of two hours", []int16{4}, timeout(7_200_000)},

		{"a missing topic", span(0, 3), impostor.add("nowhere", 0)},
		{"a missing partition", span(0, 3), impostor.add("orders", 0, 7)},
		{"no partitions", []int16{3}, impostor.add("orders")},
		{"a missing topic", span(0, 6), impostor.commitOffset("g", "nowhere", 0, 1)},
		{"a missing partition", []int16{3, 6}, impostor.commitOffset("g", "orders", 7, 1)},
		{"a transactional batch without an id", span(3, 13), produce(-1, "orders", to(0, impostor.batch(0, "a")))},

		{"known, unknown and empty ids", []int16{0}, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"idle", "unknown", ""}}},
		{"no ids", []int16{0}, &kmsg.DescribeTransactionsRequest{}},
		{"without a filter", span(0, 2), list(func(*kmsg.ListTransactionsRequest) {})},
		{"by state", []int16{0}, list(func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"Empty", "Dead"} })},
		{"by another state", []int16{0}, list(func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"Ongoing"} })},
		{"by an invalid state", []int16{0}, list(func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"empty", "empty"} })},
		{"by producer", []int16{0}, list(func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{noProducer} })},
		{"by duration", []int16{1}, list(func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 60_000 })},

		{"a producer without a transaction", span(1, 2), stranger.abortMarker("orders", 0)},
		{"a missing topic", span(1, 2), stranger.abortMarker("nowhere", 0)},
		{"a missing partition", []int16{1}, stranger.abortMarker("orders", 7)},
		{"no markers", []int16{1}, &kmsg.WriteTxnMarkersRequest{}},
		{"a commit", []int16{1}, &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: noProducer, Committed: true,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "orders", Partitions: []int32{0}}},
		}}}},
	}
	for _, pattern := range []string{"i|idle", "dl", "", "("} {
		requests = append(requests, sceneRequest{"by the pattern '" + pattern + "'", []int16{2},
			list(func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = &pattern })})
	}
	for i, w := range []writer{stranger, impostor, nameless} {
		what := []string{"an unknown transactional id", "another producer's id", "an empty transactional id"}[i]
		requests = append(requests,
			sceneRequest{what, span(0, 3), w.add("orders", 0)}, sceneRequest{what, span(0, 4), w.addOffsets("g")},
			sceneRequest{what, span(0, 5), w.end(true)}, sceneRequest{what, span(0, 6), w.commitOffset("g", "orders", 0, 1)},
			sceneRequest{what, span(3, 13), w.produce("orders", 1, 0, "a")})
	}
	return scene{name: "transactions", topics: []topic{{name: "orders", partitions: 2, settings: kept}}, requests: requests,
		begin: func(b *broker) {
			b.coordinate()
			for _, name := range []string{"idle", "unknown", "timeouts"} {
				b.awaitTransaction(name)
			}
		}}
}
