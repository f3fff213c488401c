package troupetest_test

import (
	"errors"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// The catalog lets such a topic join a restored queue without the check of dead letters.
func TestOnlyAnAdministratorAddsALoadingTopicToAQueue(t *testing.T) {
	t.Parallel()
	const password = "a long test password"
	b := troupetest.Start(t, troupetest.WithUser("blue", password, "all topic:jobs group:mail"))
	ctx, c := t.Context(), b.Client(t)
	topic, err := c.RestoreTopic(ctx, client.ExportedTopic{Topic: "jobs", Partitions: 1, Backup: 7, Level: 11})
	if err != nil {
		t.Fatal(err)
	}
	opened := make(chan error, 1) // as for the requests of share groups
	exchange.NewQueues(b.Inside(), queues.StartEarliest).Open("mail", []id.TopicID{topic.TopicID}, func(err error) { opened <- err })
	if err := <-opened; !errors.Is(err, partitions.ErrNotReady) {
		t.Errorf("a share group: %v", err)
	}
	blue := b.Client(t, client.WithLogin("blue", password))
	if err := blue.RestoreQueue(ctx, "mail", []string{"jobs"}); !errors.Is(err, client.CodeNotAuthorized) {
		t.Errorf("a user: %v", err)
	}
	if err := c.RestoreQueue(ctx, "mail", []string{"jobs"}); err != nil {
		t.Errorf("the operator: %v", err)
	}
}
