package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	topiccmd "troupe/cmd/troupe/internal/command/topic"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// awaitMatch repeats a command line until its output matches a pattern.
func awaitMatch(t *testing.T, line, pattern string) result {
	t.Helper()
	ticks, want := time.NewTicker(20*time.Millisecond), regexp.MustCompile(pattern)
	defer ticks.Stop()
	for began := time.Now(); ; <-ticks.C {
		if r := troupe(t, "", strings.Fields(line)...); want.MatchString(r.out) {
			return r
		} else if time.Since(began) > time.Minute {
			t.Fatalf("troupe %s does not print %s:\n%s%s", line, pattern, r.out, r.problems)
		}
	}
}

// The commands name the store's error and the backlog, and an outage does not block a rolling restart.
func TestDescribeAndStatusInAStoreOutage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	store := new(troupetest.Store)
	cluster := troupetest.StartCluster(t, 3, troupetest.WithStore(store), troupetest.WithTopic("plain", 1))
	at := " --broker=" + cluster.Broker(0).Addr()
	quietly(t, "topic create events --partitions 1 --set remote.storage.enable=true --set local.retention.ms=1ms "+
		"--set segment.ms=1ms --set segment.bytes=1048576"+at)
	must(t, "a\nb\n", strings.Fields("produce events"+at)...)
	awaitMatch(t, "topic describe events"+at, `(?s)on disk, [1-9]\d* B in the object store\n.*`+
		`TIER END +LOCAL SIZE +TIERED SIZE +SEGMENTS +BACKLOG +TIERING\n *0 +2 +\S+ \S+ +[1-9]\d* B +[12] +0 B +ok\n`)
	if out := quietly(t, "topic describe plain"+at); strings.Contains(out, "TIER END") || strings.Contains(out, "on disk,") {
		t.Errorf("a topic that is not tiered:\n%s", out)
	}

	store.Fail(troupetest.StoreAll, errors.New("connection refused"))
	must(t, "c\n", strings.Fields("produce events"+at)...)
	const problem = `broker \w+: topic events, partition 0: tiered storage failed .* 1 MiB waiting for upload: .*connection refused`
	if r := awaitMatch(t, "cluster status"+at, problem); r.code == cli.ExitOK {
		t.Errorf("the cluster is healthy:\n%s", r.out)
	}
	awaitMatch(t, "topic describe events"+at, `[1-9]\d* B +s3://bucket/\S+ connection refused\n`)
	described := decodeJSON[topiccmd.JSONTopic](t, quietly(t, "topic describe events --output json"+at))
	if got := described.Partitions[0].Tier; got.End != 2 || got.Bytes == 0 || got.Bytes != described.TieredBytes ||
		got.Segments == 0 || got.Backlog == 0 || !strings.Contains(got.Problem, "connection refused") {
		t.Errorf("%+v, with %d tiered bytes", got, described.TieredBytes)
	}
	cluster.Broker(cluster.Leader("events", 0)).Restart(t)
	gate := "cluster status --exit-when-healthy --interval 50ms --timeout 1m"
	if r := awaitMatch(t, gate+at, "notice: "+problem); r.code != cli.ExitOK {
		t.Errorf("the restart is blocked:\n%s%s", r.out, r.problems)
	}

	store.Fail(0, nil)
	awaitMatch(t, "topic describe events"+at, `\n *0 +3 .* 0 B +ok\n`)
	awaitMatch(t, "cluster status"+at, `: healthy,`)
}
