package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// produceTo writes n records to a partition.
func produceTo(t testing.TB, c *client.Client, topic string, partition int32, n int) {
	t.Helper()
	for range n {
		r := &client.Record{Topic: topic, Value: []byte("a")}
		r.ToPartition(partition)
		must(t, c.Produce(t.Context(), r, func(_ *client.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		}))
	}
	must(t, c.Flush(t.Context()))
}

// sampleAt takes a sample for the charts, at the given number of seconds after midnight.
func sampleAt(t testing.TB, s *sampler, seconds int64) {
	s.sample(t.Context(), func() time.Time { return time.Unix(seconds, 0) })
}

func TestLagAndCharts(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 3), troupetest.WithTopic("salaries", 1))
	c := b.Client(t)
	console, s := serveWith(t, b, Options{Local: true})
	for group, topic := range map[string]string{"vets": "pets", "spies": "pets", "payroll": "salaries"} {
		_, err := c.SetGroupOffsets(t.Context(), group, map[string]map[int32]id.Offset{topic: {0: 0}})
		must(t, err)
	}
	sampler := &sampler{Console: console}
	sampleAt(t, sampler, 0)
	sampleAt(t, sampler, 10)
	produceTo(t, c, "pets", 0, 10)
	produceTo(t, c, "pets", 1, 30)
	produceTo(t, c, "salaries", 0, 500)
	sampleAt(t, sampler, 20)

	const lag = `<td class="n">40</td>` // 30 of them in a partition without a commit
	expectPage(t, s+"/groups?q=vets", nil, 200, lag)
	expectPage(t, s+"/group?name=vets", nil, 200, "<dt>Total lag</dt><dd>40</dd>", "2 partitions without a commit",
		"between 0 and 40 records\"")
	expectPage(t, s+"/topics/pets", nil, 200, ">vets</a>", ">spies</a>", "!payroll", lag,
		"between 0 and 4 records/s", "between 0 and 80 records\"")
	expectPage(t, s+"/", nil, 200, "between 0 and 54 records/s", "between 0 and 580 records\"")

	addUser(t, b, "ann", "read topic:pets group:vets group:payroll", "describe cluster")
	expectPage(t, s+"/", as("ann"), 200, "between 0 and 4 records/s", "between 0 and 40 records\"", "!salaries")
	expectPage(t, s+"/topics/pets", as("ann"), 200, ">vets</a>", "!spies", "between 0 and 40 records\"")
	expectPage(t, s+"/group?name=payroll", as("ann"), 200, "omits 1 topic", "!salaries", "!>500", "! 500")
}

func TestResetPartitions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 3), troupetest.WithTopic("toys", 1))
	c := b.Client(t)
	for partition := range int32(3) {
		produceTo(t, c, "pets", partition, 10)
	}
	_, err := c.SetGroupOffsets(t.Context(), "vets", map[string]map[int32]id.Offset{"pets": {0: 5, 1: 5}, "toys": {0: 0}})
	must(t, err)
	_, s := serveWith(t, b, Options{Local: true})
	expectPage(t, s+"/group?name=vets&topic=pets&partition=1", nil, 200,
		`id="reset" open`, "<option selected>pets", `name="partitions" value="1"`)
	for _, step := range []struct {
		form, want, offsets string
	}{
		{"to=end&partitions=1", "select a topic", "5 5 "},
		{"to=end&topic=pets&partitions=3", "partitions 0 to 2", "5 5 "},
		{"to=end&topic=pets&partitions=1,", "does not exist", "5 5 "},
		{"to=-1&topic=pets&partitions=2", "no committed offset to shift", "5 5 "},
		{"to=end&topic=pets&partitions=1", "done=reset", "5 10 "},
		{"to=-2&topic=pets", "done=reset", "3 8 "},
		{"to=7&topic=pets&partitions=0,+2", "done=reset", "7 8 7 "},
		{"to=%2B9223372036854775807&topic=pets&partitions=2", "done=reset", "7 8 10 "},
	} {
		_, body, resp := request(t, http.MethodPost, s+"/group/reset?name=vets", step.form+"&typed=vets")
		if got := resp.Header.Get("Location") + body; !strings.Contains(got, step.want) {
			t.Errorf("%s: no %q in\n%s", step.form, step.want, got)
		}
		offsets, err := c.GroupOffsets(t.Context(), "vets", nil)
		must(t, err)
		got := ""
		for _, o := range offsets {
			if o.Topic == "pets" {
				got += fmt.Sprint(o.Offset, " ")
			}
		}
		if got != step.offsets {
			t.Errorf("%s: the offsets are %s, want %s", step.form, got, step.offsets)
		}
	}
}

// awaitPage waits until a page contains a text.
func awaitPage(t testing.TB, address string, header []string, text string) {
	t.Helper()
	ticker, deadline := time.NewTicker(50*time.Millisecond), time.Now().Add(testTimeout)
	defer ticker.Stop()
	for ; ; <-ticker.C {
		if _, body, _ := get(t, address, header...); strings.Contains(body, text) {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("GET %s: no %q in\n%s", address, text, body)
		}
	}
}

func TestBrokerPages(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const partitions = replicasPerPage + 2
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("pets", partitions-1), troupetest.WithTopic("salaries", 1))
	b := c.Broker(0)
	_, s := serveWith(t, b, Options{Local: true, Settings: []Setting{{Name: "cluster.rack", Value: "zone-a", Source: "flag --rack"}}})
	_, err := c.Client(t).ClusterSettings(t.Context(), map[string]string{"log.retention.ms": "12345678"}, nil)
	must(t, err)
	self, other := b.Inside().Cluster().Self, c.Broker(2).Inside().Cluster().Self
	own, theirs := s+brokerPath(self), s+brokerPath(other)

	awaitPage(t, own, nil, "12345678")
	awaitPage(t, theirs, nil, "<dt>Disk used</dt>")
	expectPage(t, theirs, nil, 200, "40 GiB") // troupetest's fixed disk size
	expectPage(t, s+"/", nil, 200, `href="`+brokerPath(other), "<dt>Under-replicated</dt>", "Disk used")
	expectPage(t, own, nil, 200, "zone-a", "1 to 50 of 52 replicas", "!salaries", `rel="next"`)
	expectPage(t, own+"?from=50", nil, 200, "51 to 52 of 52 replicas", "salaries", `!rel="next"`)
	expectPage(t, theirs, nil, 200, "12345678", "!zone-a",
		fmt.Sprintf("<dt>Kafka broker ID</dt><dd>%d</dd>", b.Inside().Catalog().Nodes[other].Number))
	expectPage(t, s+"/brokers/0", nil, 404, "not in the cluster")
	expectPage(t, s+"/moves", nil, 200, "!unavailable")

	must(t, c.Client(t).DemoteNode(t.Context(), other, true))
	awaitPage(t, theirs, nil, "Z: an operator demoted it")
	expectPage(t, s+"/", nil, 200, ", demoted<", "has been demoted since")

	addUser(t, b, "admin", "all")
	addUser(t, b, "viewer", "describe cluster topic:salaries")
	addUser(t, b, "reader", "read topic:pets")
	expectPage(t, own, as("viewer"), 200, "Settings hidden", "!zone-a", "!12345678", "1 to 1 of 1 replica", "!pets")
	expectPage(t, own, as("reader"), 403, "permission on")
	expectPage(t, s+"/topics/pets", as("reader"), 200, "Settings hidden", "!retention.ms")
	expectPage(t, s+"/topics/pets", as("admin"), 200, "!Settings hidden", "retention.ms")

	c.Kill(t, 2)
	awaitPage(t, s+"/moves", as("admin"), "Replicas are unavailable")
	expectPage(t, s+"/moves", as("admin"), 200, `href="`+brokerPath(other), "!No partition is being moved or waiting")
	awaitPage(t, s+"/topics/salaries", as("admin"), `<dt>Under-replicated</dt><dd class="warn">1</dd>`)
	awaitPage(t, s+"/", as("admin"), `<dt>Under-replicated</dt><dd class="warn">`)
	awaitPage(t, theirs, as("admin"), "broker is down")
}

func TestPageLimit(t *testing.T) {
	t.Parallel()
	c, s := serveWith(t, troupetest.Start(t, troupetest.WithTopic("pets", 1)), Options{Local: true})
	c.slotWait = 100 * time.Millisecond
	for range maxPages - 1 {
		c.pages <- struct{}{}
	}
	// A live tail frees its slot in Console.pages once it has started.
	tail, err := http.Get(s + "/topics/pets/records?follow=1")
	must(t, err)
	defer tail.Body.Close()
	expectPage(t, s+"/topics", nil, 200)
	expectPage(t, s+"/topics/none", nil, 404)
	c.pages <- struct{}{}
	expectPage(t, s+"/topics", nil, 503, "too many pages are loading on this broker (limit 16)")
}

func TestThroughputHasTheFirstWritesOfATopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("old", 1))
	c := b.Client(t)
	console, s := serveWith(t, b, Options{Local: true})
	sampler := &sampler{Console: console}
	produceTo(t, c, "old", 0, 500)
	sampleAt(t, sampler, 0)
	_, err := c.CreateTopic(t.Context(), "pets", 1, nil)
	must(t, err)
	produceTo(t, c, "pets", 0, 30)
	sampleAt(t, sampler, 10)
	sampleAt(t, sampler, 20)
	expectPage(t, s+"/", nil, 200, "between 0 and 3 records/s")
}
