package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	topiccmd "troupe/cmd/troupe/internal/command/topic"
	"troupe/gateway/client"
	"troupe/gateway/tools/health"
	"troupe/partitions/id"
)

// TestTopicLife creates, lists, describes and deletes a topic, and checks the errors.
func TestTopicLife(t *testing.T) {
	t.Parallel()
	at := "--broker=" + startBroker(t).Gateway
	for _, c := range []struct {
		name     string
		line     string
		code     int
		out      string // part of what is printed
		problems string // part of what goes to standard error
	}{
		{"nothing there", "topic list", cli.ExitOK, "", "No topics found"},
		{"nothing to describe", "topic describe pets", cli.ExitFailed, "", "troupe topic create"},
		{"nothing to delete", "topic delete pets", cli.ExitFailed, "", "troupe topic list"},
		{"that is fine if wanted", "topic delete pets --if-exists", cli.ExitOK, "topic pets does not exist", ""},
		{"rehearsal", "topic create pets --partitions 6 --dry-run", cli.ExitOK, "would create topic pets with 6 partitions", ""},
		{"creates nothing", "topic list", cli.ExitOK, "", "No topics found"},
		{"creation", "topic create pets --partitions 6 --set max.message.bytes=2MiB", cli.ExitOK, "created topic pets with 6 partitions", ""},
		{"more replicas than brokers", "topic create many --replicas 3", cli.ExitFailed, "", "TOO_FEW_BROKERS: topic \"many\": replication factor 3 is larger"},
		{"a number of replicas that cannot be", "topic create many --replicas 2", cli.ExitUsage, "", "1, 3 or 5"},
		{"replicas said twice", "topic create many --replicas 1 --set replicas=1", cli.ExitUsage, "",
			"cannot be used together"},
		{"as many replicas as brokers", "topic create solo --replicas 1 --dry-run", cli.ExitOK, "would create topic solo", ""},
		{"an alteration to more replicas than brokers", "topic alter pets --set replicas=3", cli.ExitFailed, "", "TOO_FEW_BROKERS"},
		{"a second time", "topic create pets", cli.ExitFailed, "", "--if-not-exists"},
		{"rehearsed a second time", "topic create pets --dry-run", cli.ExitFailed, "", "--if-not-exists"},
		{"that is fine if wanted", "topic create pets --if-not-exists", cli.ExitOK, "already exists", ""},
		{"list", "topic list", cli.ExitOK, "pets", ""},
		{"describe", "topic describe pets", cli.ExitOK, "set for this topic", ""},
		{"alter nothing", "topic alter pets", cli.ExitUsage, "", "--set"},
		{"a rehearsed alteration", "topic alter pets --set max.message.bytes=4MiB --dry-run", cli.ExitOK, "would alter topic pets", ""},
		{"an alteration", "topic alter pets --set max.message.bytes=4MiB", cli.ExitOK, "2097152", ""},
		{"the same again", "topic alter pets --set max.message.bytes=4MiB", cli.ExitOK, "nothing changed", ""},
		{"back to the default", "topic alter pets --unset max.message.bytes --output json", cli.ExitOK, "\"after\": \"1048588 (default)\"", ""},
		{"an alteration of what is not there", "topic alter dogs --unset replicas", cli.ExitFailed, "", "dogs"},
		{"an alteration of the broker's own", "topic alter __catalog --unset replicas", cli.ExitFailed, "", "internal and read-only"},
		{"fewer partitions", "topic alter pets --partitions 5", cli.ExitUsage, "", "from 6 partitions to 5, because records would be lost"},
		{"partitions with a setting", "topic alter pets --partitions 8 --unset replicas", cli.ExitUsage, "",
			"run two separate commands"},
		{"more partitions rehearsed", "topic alter pets --partitions 8 --dry-run", cli.ExitOK,
			"would increase topic pets from 6 to 8 partitions", ""},
		{"more partitions", "topic alter pets --partitions 8", cli.ExitOK, "increased topic pets from 6 to 8 partitions",
			""},
		{"as many again", "topic alter pets --partitions 8", cli.ExitOK, "nothing changed", ""},
		{"more partitions for a program", "topic alter pets --partitions 9 --output json", cli.ExitOK, "\"after\": 9", ""},
		{"more partitions of the broker's own", "topic alter __catalog --partitions 2", cli.ExitFailed, "", "internal and read-only"},
		{"an alteration that cannot take effect", "topic alter pets --set remote.storage.enable=true", cli.ExitFailed, "", "tiered storage is disabled in this cluster"},
		{"a flag that is nearly one", "topic create odd --partition 3", cli.ExitUsage, "", "did you mean --partitions?"},
		{"a flag that is nothing like one", "topic create odd --zzzzzz 3", cli.ExitUsage, "", "unknown flag: --zzzzzz\n"},
		{"a name that cannot be", "topic create a/b", cli.ExitUsage, "", "a/b"},
		{"a number that cannot be", "topic create many --partitions 0", cli.ExitUsage, "", "invalid partition count 0"},
		{"a setting nobody knows", "topic create odd --set max.mesage.bytes=1", cli.ExitUsage, "", "closest match: max.message.bytes"},
		{"a setting that cannot take effect", "topic create odd --set remote.storage.enable=true", cli.ExitFailed, "", "tiered storage is disabled in this cluster"},
		{"a cluster default", "cluster settings --set num.partitions=6", cli.ExitOK, "set for the cluster", ""},
		{"a cluster default out of range", "cluster settings --set num.partitions=0", cli.ExitUsage, "", "must be 1 to 10000"},
		{"a misspelled cluster default", "cluster settings --set num.partition=6", cli.ExitUsage, "", "closest match: num.partitions"},
		{"a setting that is none", "topic create odd --set pets", cli.ExitUsage, "", "name=value"},
		{"rehearsed deletion", "topic delete pets --dry-run", cli.ExitOK, "would delete topic pets with 0 records", ""},
		{"deletion", "topic delete pets", cli.ExitOK, "deleted topic pets", ""},
		{"gone", "topic describe pets", cli.ExitFailed, "", "pets"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append(strings.Fields(c.line), at)...)
			if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.problems, c.problems) {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", c.line, got.code, got.out, got.problems, c.code, c.out, c.problems)
			}
		})
	}
}

// TestTopicTrim deletes the oldest records by offset and by time, and checks the errors.
func TestTopicTrim(t *testing.T) {
	t.Parallel()
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", "--partitions", "2", at)
	must(t, "a\nb\nc\n", "produce", "pets", "--partition", "1", at)
	for _, c := range []struct {
		name     string
		line     string
		code     int
		out      string
		problems string
	}{
		{"without a place", "topic trim pets", cli.ExitUsage, "", "--before"},
		{"a place that is none", "topic trim pets --before noon", cli.ExitUsage, "", "--before"},
		{"beyond an end", "topic trim pets --before 2", cli.ExitFailed, "", "partition 0 ends at offset 0"},
		{"rehearsal", "topic trim pets --before 2 --partition 1 --dry-run", cli.ExitOK,
			"would delete 2 records from topic pets", ""},
		{"by offset", "topic trim pets --before 2 --partition 1", cli.ExitOK, "deleted 2 records from topic pets", ""},
		{"again", "topic trim pets --before 1 --partition 1", cli.ExitOK, "deleted 0 records", ""},
		{"what is left", "consume pets --from start --until end", cli.ExitOK, "c", ""},
		{"older than an hour", "topic trim pets --before -1h", cli.ExitOK, "deleted 0 records", ""},
		{"everything", "topic trim pets --before end --output json", cli.ExitOK, "\"log_start\": 3", ""},
		{"an internal topic", "topic trim __catalog --before end", cli.ExitFailed, "", "internal and read-only"},
		{"no topic", "topic trim dogs --before end", cli.ExitFailed, "", "dogs"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append(strings.Fields(c.line), at)...)
			if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.problems, c.problems) {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", c.line, got.code, got.out, got.problems, c.code, c.out, c.problems)
			}
			if c.name == "what is left" && strings.TrimSpace(got.out) != "c" {
				t.Errorf("left: %q", got.out)
			}
		})
	}
}

// TestTopicJSON describes a topic in JSON.
func TestTopicJSON(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", "--partitions", "2", at)
	must(t, "a\nb\nc\n", "produce", "pets", "--partition", "1", at)

	var listed []struct {
		Topic      string
		Partitions int
	}
	decode(t, must(t, "", "topic", "list", "--output", "json", at), &listed)
	if len(listed) != 1 || listed[0].Topic != "pets" || listed[0].Partitions != 2 {
		t.Errorf("listed %+v", listed)
	}
	var described topiccmd.JSONTopic
	decode(t, must(t, "", "topic", "describe", "pets", "--output", "json", at), &described)
	if described.Records != 3 || len(described.Partitions) != 2 || described.Partitions[1].HighWatermark != 3 || !described.Partitions[1].Ready {
		t.Errorf("described %+v", described)
	}
	var cluster struct {
		Healthy bool
		Topics  int
		Nodes   []health.Node
	}
	decode(t, must(t, "", "cluster", "status", "--output", "json", at), &cluster)
	if !cluster.Healthy || cluster.Topics != 1 || len(cluster.Nodes) != 1 || !cluster.Nodes[0].Alive {
		t.Errorf("cluster %+v", cluster)
	}
}

func decode(t *testing.T, text string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
}

// TestTimesHitTheRecord consumes and trims by time within one batch whose timestamps are not in
// order.
func TestTimesHitTheRecord(t *testing.T) {
	gateway := startBroker(t).Gateway
	at := "--broker=" + gateway
	must(t, "", "topic", "create", "pets", "--partitions", "1", at)
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var records []*client.Record
	for _, r := range []struct {
		name   string
		minute int
	}{{"ape", 1}, {"bee", 3}, {"cat", 2}, {"dog", 4}} {
		records = append(records, &client.Record{Topic: "pets", Value: []byte(r.name), Timestamp: time.Date(2015, 5, 17, 10, r.minute, 0, 0, time.UTC)})
	}
	if err := c.ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	listed, err := c.ListOffsets(t.Context(), "pets", client.FromTime(records[2].Timestamp))
	if err != nil || listed[0].Offset != 1 || listed[0].Time != id.Timestamp(records[1].Timestamp.UnixMilli()) {
		t.Errorf("listed %+v, %v", listed, err)
	}
	for _, step := range []struct{ line, want string }{
		{"consume pets --until end --from 2015-05-17T10:01:30Z", "bee\ncat\ndog\n"},
		{"consume pets --until end --from 2015-05-17T10:03:30Z", "dog\n"},
		{"topic trim pets --before 2015-05-17T10:02:00Z", "deleted 1 record from"},
		{"consume pets --until end --from start", "bee\ncat\ndog\n"},
		{"topic trim pets --before 2015-05-17T10:04:00Z", "deleted 2 records"},
		{"consume pets --until end --from 2015-05-17T10:02:00Z", "dog\n"},
	} {
		if got := troupe(t, "", append(strings.Fields(step.line), at)...); got.code != cli.ExitOK || !strings.HasPrefix(got.out, step.want) {
			t.Errorf("troupe %s: exit %d\n%s%s\nwant %q", step.line, got.code, got.out, got.problems, step.want)
		}
	}
}
