package tiering

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestLargestBacklogsAreUploadedEarly(t *testing.T) {
	type budgets = map[id.Node]int64
	var pressure Pressure
	now := time.Second
	for _, step := range []struct {
		name    string
		after   time.Duration
		budgets budgets
		want    string // backlog/interval
	}{
		{"within the budgets", 0, budgets{1: 60, 2: 30, 3: 30}, ""},
		{"unknown disks", 0, budgets{}, ""},
		{"the leader's disk", 0, budgets{1: 59}, "30/0s"},
		{"less space", 0, budgets{1: 29}, "30/0s 20/0s"},
		{"a follower's disk", 0, budgets{1: 60, 2: 29}, "20/0s"},
		{"a full disk", 0, budgets{3: 0}, "30/0s"},
		{"it stays full", time.Minute, budgets{3: 0}, "30/30s"},
		{"for long", time.Hour, budgets{3: 0}, "30/10m0s"},
		{"another disk is short too", 0, budgets{1: 59, 3: 0}, "30/0s"},
		{"it has space again", 0, budgets{3: 30}, ""},
		{"and fills again", time.Hour, budgets{3: 0}, "30/0s"},
	} {
		backlogs := []Backlog{
			{Bytes: 10, Replicas: []partitions.Placed{{Node: 1}, {Node: 2}}},
			{Bytes: 30, Replicas: []partitions.Placed{{Node: 1}, {Node: 3}}},
			{Bytes: 20, Replicas: []partitions.Placed{{Node: 1}, {Node: 2}}},
		}
		var chosen []string
		now += step.after
		pressure.Choose(backlogs, step.budgets, now, func(_ *actor.PID, m UploadEarly) {
			chosen = append(chosen, fmt.Sprintf("%d/%v", m.backlog, m.interval))
		})
		if got := strings.Join(chosen, " "); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}
