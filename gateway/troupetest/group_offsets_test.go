package troupetest_test

import (
	"errors"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

// Committed offsets survive a restart, and do not apply to a recreated topic.
func TestGroupOffsets(t *testing.T) {
	ctx, broker := t.Context(), troupetest.Start(t, troupetest.WithTopic("events", 3))
	c := broker.Client(t)
	if groups, err := c.ListGroups(ctx); err != nil || len(groups) > 0 {
		t.Fatalf("before there is any: %v, %v", groups, err)
	}
	results, err := c.SetGroupOffsets(ctx, "billing", map[string]map[int32]id.Offset{"events": {0: 4, 2: 7, 3: 1}, "nowhere": {0: 1}})
	if err != nil || len(results) != 4 {
		t.Fatalf("%v, %v", results, err)
	}
	for i, rejected := range []bool{false, false, true, true} {
		if got := results[i].Err; rejected != errors.Is(asError(got), protocol.CodeUnknownTopic) || !rejected && got != nil {
			t.Errorf("%s/%d: %v", results[i].Topic, results[i].Partition, got)
		}
	}
	broker.Restart(t)
	known := func() map[int32]id.Offset {
		offsets, err := c.GroupOffsets(ctx, "billing", map[string][]int32{"events": {0, 1, 2}})
		if err != nil || len(offsets) != 3 {
			t.Fatalf("%v, %v", offsets, err)
		}
		return map[int32]id.Offset{0: offsets[0].Offset, 1: offsets[1].Offset, 2: offsets[2].Offset}
	}
	if got := known(); got[0] != 4 || got[1] != protocol.NoOffset || got[2] != 7 {
		t.Errorf("after a restart: %v", got)
	}
	if all, err := c.GroupOffsets(ctx, "billing", nil); err != nil || len(all) != 2 || all[1].Offset != 7 || all[1].Time <= 0 {
		t.Errorf("all: %+v, %v", all, err)
	}
	listed, err := c.ListGroups(ctx)
	if err != nil || len(listed) != 1 || listed[0].Group != "billing" || listed[0].State != "empty" {
		t.Errorf("listed %+v, %v", listed, err)
	}
	if err := c.DeleteTopic(ctx, "events"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateTopic(ctx, "events", 3, nil); err != nil {
		t.Fatal(err)
	}
	if got := known(); got[0] != protocol.NoOffset || got[2] != protocol.NoOffset {
		t.Errorf("of a topic made anew: %v", got)
	}
	if err := c.DeleteGroup(ctx, "billing"); err != nil {
		t.Fatal(err)
	}
	for what, err := range map[string]error{
		"deleting again": c.DeleteGroup(ctx, "billing"),
		"describing":     describing(t, c, "billing"),
	} {
		if !errors.Is(err, protocol.CodeUnknownGroup) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := c.SetGroupOffsets(ctx, strings.Repeat("x", 10_000), map[string]map[int32]id.Offset{"events": {0: 4}}); !errors.Is(err, protocol.CodeInvalidGroup) {
		t.Errorf("a name of 10,000 characters: %v", err)
	}
}

func describing(t *testing.T, c *client.Client, group string) error {
	_, err := c.DescribeGroup(t.Context(), group)
	return err
}

func asError(e *protocol.Error) error {
	if e == nil {
		return nil
	}
	return e
}
