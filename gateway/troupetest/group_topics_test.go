package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// A member that subscribes by pattern survives a topic's deletion, and reads the recreated topic
// from its start. Assignment and revocation callbacks come in pairs.
func TestGroupReadsATopicMadeAnew(t *testing.T) {
	c := troupetest.Start(t).Client(t)
	events := make(chan string, 16)
	member, err := c.Group(t.Context(), "shop", nil, client.GroupPattern("order.*"), client.GroupSession(6*time.Second),
		client.GroupAssigned(func(map[string][]int32) { events <- "assigned" }),
		client.GroupRevoked(func(_ map[string][]int32, lost bool) { events <- map[bool]string{false: "revoked", true: "lost"}[lost] }))
	if err != nil {
		t.Fatal(err)
	}
	for _, generation := range []string{"old", "new"} {
		if _, err := c.CreateTopic(t.Context(), "orders", 1, nil); err != nil {
			t.Fatal(err)
		}
		want := []string{generation + " 1", generation + " 2"}
		for _, value := range want {
			if err := c.ProduceSync(t.Context(), &client.Record{Topic: "orders", Value: []byte(value)}); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for r, err := range member.Records(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(r.Value))
			if len(got) == len(want) {
				break
			}
		}
		if difference := cmp.Diff(want, got); difference != "" {
			t.Errorf("-written +read:\n%s", difference)
		}
		if err := c.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
	}
	if err := member.Close(); err != nil {
		t.Error(err)
	}
	close(events)
	var calls []string
	for call := range events {
		calls = append(calls, call)
	}
	if want := []string{"assigned", "revoked", "assigned"}; !slices.Equal(calls[:min(3, len(calls))], want) {
		t.Errorf("told of %v, expected to begin with %v", calls, want)
	}
}
