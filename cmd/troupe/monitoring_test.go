package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// laggingGroups is the number of groups that startLaggingCluster creates.
const laggingGroups = 20

// startLaggingCluster starts three brokers with the topic orders, whose partitions have 100, 50 and
// 0 records. The groups g0, g1 and so on have committed offset 40 in the first, so their lag is 110.
func startLaggingCluster(t *testing.T) []*member {
	members := cluster(t, 3, "--http", "127.0.0.1:0")
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "orders", "--partitions", "3", "--replicas", "3", at)
	must(t, strings.Repeat("x\n", 100), "produce", "orders", "--partition", "0", at)
	must(t, strings.Repeat("x\n", 50), "produce", "orders", "--partition", "1", at)
	await(t, members[0].Gateway, "committed", func(c *client.Client) (bool, error) {
		for i := range laggingGroups {
			offsets := map[string]map[int32]id.Offset{"orders": {0: 40}}
			if got, err := c.SetGroupOffsets(t.Context(), fmt.Sprint("g", i), offsets); err != nil || got[0].Err != nil {
				return false, fmt.Errorf("%v, %v", got, err)
			}
		}
		return true, nil
	})
	for _, topic := range []string{"orders", "__groups", "__catalog"} {
		awaitTopic(t, members[0].Gateway, topic, "replicated", fullyInSync)
	}
	return members
}

func httpGet(url string) (string, error) {
	resp, err := (&http.Client{Timeout: testTimeout}).Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

// awaitSums waits until each metric, summed over all its series and brokers, has the wanted value.
func awaitSums(t *testing.T, members []*member, want map[string]float64) {
	t.Helper()
	await(t, members[0].Gateway, fmt.Sprint(want), func(*client.Client) (bool, error) {
		got := map[string]float64{}
		for _, m := range members {
			body, err := httpGet("http://" + m.HTTP + "/metrics")
			if err != nil {
				return false, err
			}
			for _, sample := range metricSample.FindAllStringSubmatch(body, -1) {
				value, _ := strconv.ParseFloat(sample[2], 64)
				got[sample[1]] += value
			}
		}
		for name, value := range want {
			if got[name] != value {
				return false, fmt.Errorf("%s is %v", name, got[name])
			}
		}
		return true, nil
	})
}

var metricSample = regexp.MustCompile(`(?m)^(troupe_\w+)(?:\{.*\})? (\S+)$`)

// awaitPatterns waits until a command prints all patterns. Runs of spaces count as one.
func awaitPatterns(t *testing.T, m *member, line string, patterns ...string) {
	t.Helper()
	await(t, m.Gateway, line, func(*client.Client) (bool, error) {
		got := troupe(t, "", append(strings.Fields(line), "--broker="+m.Gateway)...)
		out := regexp.MustCompile(` +`).ReplaceAllString(got.out, " ")
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				return false, fmt.Errorf("no %q in\n%s%s", pattern, got.out, got.problems)
			}
		}
		return true, nil
	})
}

// TestMonitoring reads the metrics and commands of a healthy cluster, after a coordinator is killed,
// and after the majority is lost.
func TestMonitoring(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := startLaggingCluster(t)
	sums := map[string]float64{
		"troupe_partitions_group_lag_records":            110 * laggingGroups,
		"troupe_partitions_group_uncommitted_partitions": 2 * laggingGroups,
		"troupe_partitions_group_unknown_partitions":     0,
		"troupe_partitions_group_lag_complete":           3,
		"troupe_partitions_under_replicated":             0,
		"troupe_partitions_offline":                      0,
	}
	awaitSums(t, members, sums)
	first := members[0]
	awaitPatterns(t, first, "group list", `KIND LAG NO COMMIT\n`, `g19 empty 0 offsets only 110 2\n`)
	awaitPatterns(t, first, "group describe g0",
		`total lag is 110 records\nno committed offset for 2 partitions; without a committed offset, all records count as lag`,
		`orders 0 40 100 60 `, `orders 1 - 50 50 \d`, `orders 2 - 0 0 -`)
	awaitPatterns(t, first, "group describe g0 --output json", `"total_lag": 110`, `"lag": -1,\s+"unread": 50`)
	awaitPatterns(t, first, "topic describe orders", `0 under-replicated, 0 offline`, `g7 empty 0 110 2\n`)
	awaitPatterns(t, first, "topic describe orders --output json", `"total_lag": 110`, `"groups_complete": true`)
	// UPDATED has a variable number of words, so scripts count the columns before it from the left
	// and those after it from the right. New columns go directly after it, which moves neither.
	awaitPatterns(t, first, "cluster status", `STATE UPDATED DISK REPLICAS LEADERS PROBLEMS\n`)
	awaitPatterns(t, first, "cluster nodes", `UPDATED DISK RESERVE URP REPLICAS LEADERS VERSION\n(.*iB \(\d+%\) .*iB 0 .*\n){3}`)
	awaitPatterns(t, first, "cluster status", `partitions: 0 under-replicated, 0 offline`, `(.*iB \(\d+%\) .*\n){3}`)

	var coordinator id.Node
	await(t, first.Gateway, "the same lag without GroupLag", func(c *client.Client) (bool, error) {
		topic, err := c.DescribeTopic(t.Context(), "__groups")
		if err != nil {
			return false, err
		}
		coordinator = topic.Partitions[groups.PartitionOf("g0").Number].Leader
		lag, err := view.PartitionLagsByTopic(t.Context(), c, "g0", nil)
		return err == nil && coordinator != 0 && lag.LagSum == protocol.LagSum{Lag: 110, Uncommitted: 2}, err
	})
	victim := slices.IndexFunc(members, func(m *member) bool { return m.Node == coordinator.String() })
	members[victim].Kill()
	members = slices.Delete(members, victim, victim+1)
	const partitions = 3 + 16 + 1 // orders, __groups and __catalog
	sums["troupe_partitions_group_lag_complete"], sums["troupe_partitions_under_replicated"] = 2, partitions
	awaitSums(t, members, sums)
	awaitPatterns(t, members[0], "cluster status", `partitions: 20 under-replicated, 0 offline`, `down .* ago - 20 `)
	awaitPatterns(t, members[0], "topic describe orders", `3 under-replicated, 0 offline`, `g0 empty 0 110 2\n`)

	members[1].Kill()
	awaitSums(t, members[:1], map[string]float64{
		"troupe_partitions_offline": partitions, "troupe_partitions_under_replicated": 0,
		"troupe_partitions_group_lag_records": 0,
	})
	var status health.Cluster
	out := troupe(t, "", "cluster", "status", "--output", "json", "--broker="+members[0].Gateway).out
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		t.Fatal(err)
	}
	for _, n := range status.Nodes {
		if n.Alive != (n.Disk != nil) || n.Alive && n.Disk.Used+n.Disk.Free != n.Disk.Total {
			t.Errorf("broker %s, alive %v, has the disk %+v", n.Node, n.Alive, n.Disk)
		}
	}
}
