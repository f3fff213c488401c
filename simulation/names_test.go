package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
	"troupe/simulation/timeline"
)

func TestNamesReplaceIDs(t *testing.T) {
	w := newWorld(Config{Seed: 1, Nodes: 3, Compaction: CompactionNever})
	orders := id.Partition{Topic: 16, Number: 2}
	w.newTopic("orders", 16, 3, 3)
	w.requested["t2"] = requestedCompaction{}
	w.replicas.created(orders, 4, firstNode+1)
	w.replicas.created(orders, 5, firstNode+2)
	w.cluster.renewed = 1
	for text, want := range map[string]string{
		"offset 7 of t16/2, then t16/0,t1/0":                             "offset 7 of orders/2, then orders/0,__catalog/0",
		"orders (t16) is lost; topic=t16":                                "orders is lost; topic=orders",
		"replica 4 of t16/2 voted for replica 5":                         "broker-b's replica of orders/2 voted for broker-c's replica",
		"replicas 4 and 5 lead; replica=4":                               "broker-b's and broker-c's replicas lead; replica=broker-b",
		"replicas/t16-p2-r4/hardstate":                                   "replicas/orders/2/hardstate",
		fmt.Sprint(firstNode, firstNode+102):                             "broker-a broker-c",
		"t2/0 my-t16 t16x t99/0 replica 6 part16/2":                      "t2/0 my-t16 t16x t99/0 replica 6 part16/2",
		"created  topic=orders  id=t16  on broker " + firstNode.String(): "created  topic=orders  on broker-a",
		"actor=partition/t1/0-r27":                                       "actor=partition/__catalog/0",
		"t1.txt tests/t1":                                                "t1.txt tests/t1",
		(firstNode + 3).String():                                         (firstNode + 3).String(),
	} {
		if got := w.names.rewrite(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
	w.scheduler.Advance(5 * time.Second)
	w.trace.SetOrigin()
	w.violate(oracle.NewViolation("lost", "%v lost it at %s", orders, oracle.Moment(7500*time.Millisecond)))
	if got, want := w.broken.Evidence, "orders/2 lost it at 2.500000s"; got != want {
		t.Errorf("the violation says %q, want %q", got, want)
	}
}

func TestRecordedEvents(t *testing.T) {
	testenv.Long(t)
	var text strings.Builder
	c := Config{Seed: 5, Nodes: 3, Length: 4 * time.Second, Compaction: CompactionNever}
	silent := Run(c)
	c.Recorder = timeline.NewRecorder(timeline.Options{Text: &text, Keep: true})
	if recorded := Run(c); recorded.Hash != silent.Hash {
		t.Errorf("hash %s with a recorder, %s without", recorded.Hash, silent.Hash)
	}
	if line := regexp.MustCompile(`.*(\bt\d+[/-]|0000a1[0-9a-f]{3}\b|replica[ =]\d).*`).FindString(text.String()); line != "" {
		t.Errorf("the trace has an internal ID: %s", line)
	}
	events := c.Recorder.Events()
	for kind, source := range map[timeline.Kind]string{
		timeline.KindUp: "broker-", timeline.KindDown: "broker-", timeline.KindElection: "broker-", timeline.KindAppend: "broker-",
		timeline.KindProduce: "producer-", timeline.KindFetch: "consumer-", timeline.KindAssign: "member-", timeline.KindCommit: "member-",
	} {
		if !slices.ContainsFunc(events, func(e timeline.Event) bool { return e.Kind == kind && strings.HasPrefix(e.Source, source) }) {
			t.Errorf("no event of kind %s has a source that starts with %s", kind, source)
		}
	}
}
