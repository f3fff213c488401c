package console

import (
	"bytes"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// writeCompactable writes 3,000 records to each partition, and returns the numbers of those that
// compaction keeps. Keys that are written only once occur singly and in runs, between long gaps.
func writeCompactable(t testing.TB, b *troupetest.Broker, topic string, partitions int32) (kept []int) {
	t.Helper()
	c := b.Client(t)
	const each = 3000
	for n := range each * int(partitions) {
		offset, key := n/int(partitions), "hot"
		if offset%97 == 0 || offset >= 500 && offset < 570 {
			key = fmt.Sprint("key ", offset)
		}
		if key != "hot" || offset == each-1 {
			kept = append(kept, n)
		}
		r := &client.Record{Topic: topic, Key: []byte(key), Value: fmt.Appendf(nil, `{"n":%d}`, n),
			Timestamp: time.UnixMilli(1_700_000_000_000 + int64(n))}
		must(t, c.Produce(t.Context(), r.ToPartition(int32(n)%partitions), func(_ *client.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		}))
	}
	must(t, c.Flush(t.Context()))
	return kept
}

// TestCompactedTopic creates a compacted topic, compacts it and browses it, all through the console.
func TestCompactedTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("plain", 1))
	s := serveConsole(t, b)
	topic := s.URL + "/topics/state"
	expectPost(t, s.URL+"/topics", "name=state&partitions=2&policy=compact", nil, http.StatusSeeOther, "")
	kept := writeCompactable(t, b, "state", 2)
	records := func(n int) string { return fmt.Sprintf("<dt>Records</dt><dd>%s</dd>", count(n)) }
	expectPage(t, topic, nil, 200, records(6000), "Compact now", "delete.retention.ms", "!is not compacted")
	expectPage(t, s.URL+"/topics/plain", nil, 200, "!Compact now", `!id="compaction"`)
	expectPost(t, s.URL+"/topics/plain/compact", "x=1", nil, http.StatusBadRequest, "cleanup.policy")
	expectPost(t, topic+"/compact", "x=1", []string{"Sec-Fetch-Site", "cross-site"}, http.StatusForbidden, "cross-origin")

	expectPost(t, topic+"/compact", "x=1", nil, http.StatusSeeOther, "")
	ticks := time.NewTicker(10 * time.Millisecond)
	defer ticks.Stop()
	for began := time.Now(); ; <-ticks.C {
		_, body, _ := get(t, topic)
		if strings.Contains(body, records(len(kept))) && strings.Count(body, "<small>took ") == 2 {
			break
		} else if time.Since(began) > testTimeout {
			t.Fatalf("the page does not show %d records after Compact now:\n%s", len(kept), body)
		}
	}
	expectPage(t, s.URL+"/", nil, 200, records(len(kept)))
	expectPage(t, s.URL+"/topics", nil, 200, fmt.Sprintf(`<td class="n">%d</td>`, len(kept)), "<small>compacted</small>")

	for _, order := range []string{"oldest", "newest"} {
		want := slices.Clone(kept)
		if order == "newest" {
			slices.Reverse(want)
		}
		got := readAll(t, s, "/topics/state/records?sort="+order)
		if pages := slices.Collect(slices.Chunk(want, recordsShown)); !slices.EqualFunc(got, pages, slices.Equal) {
			t.Errorf("%s first: got pages %v, want %v", order, got, pages)
		}
	}
	expectPage(t, topic+"/records?field=key&is=is&what=hot", nil, 200, "2 records found, "+count(6000)+" offsets scanned")
	expectPage(t, topic+"/records/0-97", nil, 200, "key 97")
	expectPage(t, topic+"/records/0-96", nil, 404, "compacted")

	for _, name := range []string{"state", "plain"} {
		expectPost(t, s.URL+"/topics/"+name+"/produce", "key=hot&value-format=null&partition=0", nil, http.StatusSeeOther, "")
	}
	expectPage(t, topic+"/records", nil, 200, ">tombstone<")
	expectPage(t, topic+"/records/0-3000", nil, 200, "this record deletes its key")
	expectPage(t, s.URL+"/topics/plain/records", nil, 200, ">null<", "!tombstone")
	expectPost(t, topic+"/produce", "value=x", nil, http.StatusBadRequest, "key")

	addUser(t, b, "ben", "read,write,alter-configs topic:state")
	expectPage(t, topic, as("ben"), 200, `id="compaction"`, "!Compact now")
	expectPost(t, topic+"/compact", "x=1", as("ben"), http.StatusForbidden, "")
}

// TestCompactionStates renders each state that a leader can report.
func TestCompactionStates(t *testing.T) {
	for want, c := range map[string]*protocol.CompactionState{
		">idle<":                    {Point: 9, End: 9},
		">queued<":                  {Point: 9, End: 4},
		">running, 40%<":            {Point: 9, Running: true, Percent: 40},
		"needs <code>1 GiB</code>.": {Point: 9, Waiting: "needs `1 GiB`."},
		">offline<":                 nil,
	} {
		p := protocol.DescribedPartition{Compaction: c}
		if c != nil {
			p.Leader, p.Role, p.Ready, p.HighWatermark = 1, "leader", true, 10
		}
		topic := &protocol.DescribeTopicResponse{Compacted: true, Partitions: []protocol.DescribedPartition{p}}
		var page strings.Builder
		must(t, templates.ExecuteTemplate(&page, "compaction",
			&pageData{Data: &topicPage{DescribeTopicResponse: topic, Compaction: compactionOf(topic)}}))
		if !strings.Contains(html.UnescapeString(page.String()), want) {
			t.Errorf("missing %q in\n%s", want, &page)
		}
	}
}

// fixedCatalog is a broker with another catalog.
type fixedCatalog struct {
	exchange.Broker
	state *catalog.State
}

func (b fixedCatalog) Catalog() *catalog.State { return b.state }

// TestLegacyPolicyNotice shows a topic as an older release stored it.
func TestLegacyPolicyNotice(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("old", 1))
	state := *b.Inside().Catalog()
	topic := *state.Topic("old")
	topic.LegacyPolicy, topic.Settings = true, map[string]string{"retention.bytes": "9223372036854775807"}
	state.Topics = state.Topics.With(topic.ID, &topic)
	s := httptest.NewServer(New(Options{Broker: func() exchange.Broker { return fixedCatalog{b.Inside(), &state} }, Local: true}).Handler())
	defer s.Close()
	expectPage(t, s.URL+"/topics/old", nil, 200,
		"This topic is not compacted", "troupe topic alter old --set cleanup.policy=compact", "!Compact now")
}

// uniformBroker reports three records in every partition.
type uniformBroker struct{ fixedCatalog }

func (uniformBroker) Describe(_ id.Partition, done func(partitions.Status)) {
	var st partitions.Status
	st.Role, st.Replica, st.LeaderNode, st.Ready, st.HighWatermark = partitions.RoleLeader, 1, 1, true, 3
	done(st)
}

// TestLargestCompactedTopic lists a topic whose description does not fit in one frame.
func TestLargestCompactedTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithCompactedTopic("state", 1))
	state := *b.Inside().Catalog()
	topic := *state.Topic("state")
	five := catalog.Assignment{Replicas: []partitions.Placed{
		{Replica: 1, Node: 1}, {Replica: 2, Node: 2}, {Replica: 3, Node: 3}, {Replica: 4, Node: 4}, {Replica: 5, Node: 5},
	}}
	topic.Partitions = slices.Repeat([]catalog.Assignment{five}, 10_000)
	state.Topics = state.Topics.With(topic.ID, &topic)
	large := uniformBroker{fixedCatalog{b.Inside(), &state}}
	s := httptest.NewServer(New(Options{Broker: func() exchange.Broker { return large }, Local: true}).Handler())
	defer s.Close()
	expectPage(t, s.URL+"/topics?q=state", nil, 200, fmt.Sprintf(`<td class="n">%s</td>`, count(30_000)))
}

// skewedBroker serves a partition with records at all offsets below dense, and then none until the
// last offset. It counts the fetches.
type skewedBroker struct {
	exchange.Broker
	dense, end id.Offset
	fetches    *atomic.Int64
}

// Watch hides the bounds of the real partition, which is empty.
func (b skewedBroker) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{HighWatermark: b.end}, true, func() {}
}

func (b skewedBroker) Fetch(_ id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.fetches.Add(1)
	from, until := r.Offset, min(r.Offset+1000, b.dense)
	if from >= b.dense {
		from, until = b.end-1, b.end
	}
	builder, padding := batch.NewBuilder(batch.None), []batch.RecordHeader{{Key: "padding", Value: bytes.Repeat([]byte("x"), 1000)}}
	for offset := from; offset < until; offset++ {
		builder.Append(1, []byte("key"), fmt.Appendf(nil, `{"n":%d}`, offset), padding)
	}
	built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	batch.Stamp(built, from, 1)
	done(partitions.FetchAnswer{Err: err, Batches: [][]byte{built}, HighWatermark: b.end})
	return func() {}
}

// TestNewestRecordsAcrossAWideGap checks that the first page does not read all records below a gap.
func TestNewestRecordsAcrossAWideGap(t *testing.T) {
	testenv.Long(t)
	testenv.NoRace(t, "under the race detector, the search can exceed the page's time limit")
	t.Parallel()
	b := troupetest.Start(t)
	_, err := b.Client(t).CreateTopic(t.Context(), "state", 1, map[string]string{"cleanup.policy": "compact"})
	must(t, err)
	skewed := skewedBroker{Broker: b.Inside(), dense: 400_000, end: 700_000, fetches: new(atomic.Int64)}
	s := httptest.NewServer(New(Options{Broker: func() exchange.Broker { return skewed }, Local: true}).Handler())
	defer s.Close()
	_, body, _ := get(t, s.URL+"/topics/state/records?left=0:0-700000")
	found := values.FindAllStringSubmatch(body, -1)
	if len(found) != recordsShown || found[0][1] != "699999" || found[1][1] != "399999" || found[49][1] != "399951" {
		t.Errorf("the page does not show the newest records: %v", found)
	}
	if n := skewed.fetches.Load(); n > 100 {
		t.Errorf("the page took %d fetches, want at most 100", n)
	}
}
