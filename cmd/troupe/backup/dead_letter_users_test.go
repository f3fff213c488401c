package backup

import (
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestRestoredQueueKeepsItsDeadLetterCheck(t *testing.T) {
	t.Parallel()
	const password = "a long test password"
	ctx, dir := t.Context(), t.TempDir()
	red := troupetest.WithUser("red", password, "all topic:red-* group:red-*")
	from := troupetest.Start(t, red, troupetest.WithTopic("red-jobs", 1), troupetest.WithTopic("red-more", 1),
		troupetest.WithTopic("blue-jobs", 1))
	deadLetters := settings{catalog.QueueDeadLetterTopic: "red-dead"}
	must(from.Client(t, client.WithLogin("red", password)).CreateQueue(ctx, "red-queue", []string{"red-jobs"}, deadLetters))
	// A topic that has joined is restored even if the user may no longer read it.
	check(from.Client(t).PutRules(ctx, []client.Rule{{User: "red", Deny: true, Operation: "read", Resource: "topic", Name: "red-jobs"}}))
	create(t, from.Client(t), dir)
	d := must(Open(dir))
	m := must(d.Manifest(0))
	if m.Format != 7 {
		t.Errorf("the backup has format %d, want 7", m.Format)
	}
	restored := func() (join func(topic string, with settings) error) {
		c := troupetest.Start(t, red).Client(t)
		must(d.Restore(ctx, c, m, RestoreOptions{Authenticated: true, AllAccess: true}))
		return func(topic string, with settings) error {
			_, err := c.AlterQueue(ctx, client.AlterQueueRequest{Queue: "red-queue", AddTopics: []string{topic}, Settings: with})
			return err
		}
	}
	join := restored()
	wantError(t, join("blue-jobs", nil), `chosen by user "red"`)
	check(join("red-more", nil))

	m.DeadLetterUsers = nil // as in earlier formats
	join = restored()
	wantError(t, join("red-more", nil), "who chose its dead-letter topic")
	check(join("red-more", deadLetters))
}
