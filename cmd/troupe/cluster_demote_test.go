package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

func TestDemoteAndPromote(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	expect := func(line string, code int, want ...string) {
		t.Helper()
		got := troupe(t, "", append(strings.Fields(line), "--broker", members[1].Gateway)...)
		for _, text := range want {
			if got.code != code || !strings.Contains(got.out+got.problems, text) {
				t.Fatalf("%s: exit %d\n%s%s\nwant exit %d with %q", line, got.code, got.out, got.problems, code, text)
			}
		}
	}
	first := members[0].Node
	awaitTopic(t, members[1].Gateway, "__catalog", "settled", fullyInSync)
	expect("cluster settings --set auto.demotion.enable=false", cli.ExitOK, "auto.demotion.enable")
	expect("topic create pets --replicas 3 --partitions 3", cli.ExitOK, "created")
	expect("cluster demote "+first, cli.ExitOK, "leads no partitions")
	expect("cluster status --exit-when-healthy --interval 100ms --timeout 1m", cli.ExitOK,
		"alive, demoted", "notice: broker "+first+" has been demoted since")
	expect("cluster nodes --output json", cli.ExitOK, `"operator"`)
	expect("cluster transfer pets/0 --to "+first, cli.ExitOK, "will not take over")
	expect("cluster demote "+members[1].Node, cli.ExitOK, "leads no partitions")
	expect("cluster demote "+members[2].Node, cli.ExitFailed, "only broker that is not demoted")
	expect("cluster promote "+first, cli.ExitOK, "may lead again")
	expect("cluster demote "+members[2].Node, cli.ExitOK, "leads no partitions")
}
