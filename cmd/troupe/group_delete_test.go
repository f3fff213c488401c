package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestGroupDeleteTopic(t *testing.T) {
	broker := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("refunds", 2))
	c := broker.Client(t)
	offsets := map[string]map[int32]client.Offset{"orders": {0: 0}, "refunds": {0: 0, 1: 0}}
	if _, err := c.SetGroupOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	runCases(t, "--broker="+broker.Addr(), []commandCase{
		{"group delete billing --topic=", cli.ExitUsage, "--topic is empty"},
		{"group reset billing --to end --topic=", cli.ExitUsage, "--topic is empty"},
		{"acl allow ann read topic:a --host=", cli.ExitUsage, "--host is empty"},
		{"group delete billing --topic orders,refund", cli.ExitFailed, "no offsets in topic refund"},
		{"group delete billing --topic refunds", cli.ExitOK, "deleted 2 offsets of group billing in topic refunds"},
	})
	if left, err := c.GroupOffsets(t.Context(), "billing", nil); err != nil || len(left) != 1 || left[0].Topic != "orders" {
		t.Errorf("%+v, %v", left, err)
	}
}
