package troupetest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// TestQueueACLs covers the permissions that depend on a queue's topics and settings. Those that
// every request needs are in TestEveryRequestTakesItsRights in package gateway.
func TestQueueACLs(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("wages", 1),
		troupetest.WithUser("root", "the password", "all"),
		troupetest.WithUser("worker", "the password", "read group:mail group:other topic:jobs"),
		troupetest.WithUser("redriver", "the password", "read group:mail topic:jobs topic:dead"),
		troupetest.WithUser("outsider", "the password", "read group:mail topic:dead"),
		troupetest.WithUser("owner", "the password", "all group:other group:__redrive.mail", "read topic:jobs",
			"write topic:absent"))
	as := func(user string) *client.Client { return b.Client(t, client.WithLogin(user, "the password")) }
	ctx, root, worker, redriver := t.Context(), as("root"), as("worker"), as("redriver")
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	lacks := func(permission string) func(any, error) {
		return func(_ any, err error) {
			t.Helper()
			if !errors.Is(err, client.CodeNotAuthorized) || !strings.Contains(err.Error(), "no "+permission) {
				t.Errorf("got %v, want a denial of %s", err, permission)
			}
		}
	}
	must(root.CreateQueue(ctx, "mail", []string{"jobs", "wages"}, withNewReaders(deadLettersTo("dead"))))
	enqueue(t, root, "wages", 0, "secret")
	enqueue(t, root, "jobs", 0, "a", "b")

	lacks(`alter-configs permission on group "other"`)(worker.CreateQueue(ctx, "other", []string{"jobs"},
		map[string]string{catalog.QueueOrder: "key"}))
	lacks(`create permission on topic "absent"`)(as("owner").CreateQueue(ctx, "other", []string{"jobs"},
		deadLettersTo("absent")))

	// A request without topics covers only those that the user may access.
	described, err := worker.DescribeQueue(ctx, "mail")
	must(nil, err)
	if !slices.Equal(described.Topics, []string{"jobs"}) || len(described.Partitions) != 1 ||
		len(described.Settings)+len(described.Defaults) > 0 {
		t.Errorf("the worker sees %+v", described)
	}
	q, err := worker.Queue(ctx, "mail", nil)
	must(nil, err)
	for rejected := 0; rejected < 2; {
		deliveries, err := q.Acquire(ctx, 10, hangTimeout)
		must(nil, err)
		if len(deliveries) == 0 {
			t.Fatalf("got only %d records", rejected)
		}
		for _, d := range deliveries {
			rejected++
			if d.Topic != "jobs" {
				t.Fatalf("the worker got a record of topic %s", d.Topic)
			}
			must(nil, q.Acknowledge(ctx, client.Ack{Delivery: d, Type: client.AckReject})[0])
		}
	}
	// The topic is drained once the queue knows that the dead letters are written.
	q, err = worker.Queue(ctx, "mail", []string{"jobs"})
	must(nil, err)
	must(nil, q.Work(ctx, 1, func(context.Context, *client.Delivery) error { return nil }, client.WorkUntilDrained()))

	lacksHidden := func(_ any, err error) {
		t.Helper()
		if !errors.Is(err, client.CodeNotAuthorized) || !strings.Contains(err.Error(), "read permission") ||
			strings.Contains(err.Error(), `"dead"`) {
			t.Errorf("got %v, want a denial that does not name the dead-letter topic", err)
		}
	}
	lacksHidden(worker.RedriveQueue(ctx, "mail", client.MissingKeep))
	lacks(`read permission on topic "jobs"`)(as("outsider").RedriveQueue(ctx, "mail", client.MissingKeep))
	for l, err := range worker.DeadLetters(ctx, "mail", client.DeadLetterOptions{}) {
		lacksHidden(l, err)
	}
	letters := deadLetters(t, as("outsider"), "mail", client.MissingKeep)
	if len(letters) != 2 || letters[0].Err == nil || letters[0].Outcome.String() != "unknown" {
		t.Errorf("dead letters without a permission on their topic: %+v", letters)
	}
	lacks(`read permission on topic "jobs"`)(as("outsider").DiscardLetters(ctx, "mail", letters))
	must(root.DeleteRecords(ctx, "jobs", map[int32]client.Offset{0: 1}))
	if r, err := redriver.RedriveQueue(ctx, "mail", client.MissingKeep); err != nil || r.Redriven != 1 || r.Missing != 1 {
		t.Errorf("redrive: %+v, %v", r, err)
	}
	lacks(`write permission on topic "jobs"`)(redriver.RedriveQueue(ctx, "mail", client.MissingCopy))

	// The queue that holds the redrive position needs more than a permission on its name.
	must(root.DescribeQueue(ctx, catalog.RedrivePrefix+"mail"))
	if _, err := as("owner").DescribeQueue(ctx, catalog.RedrivePrefix+"mail"); !errors.Is(err, client.CodeInvalidGroup) {
		t.Errorf("an internal queue: %v", err)
	}
}

// The members' assignments and the topics' IDs are hidden from users that may not describe the topics.
func TestShareGroupsHideTopics(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("secret", 1),
		troupetest.WithUser("root", "root-password", "all"), troupetest.WithUser("ann", "ann-password", "all group:q"))
	root, ann := shareAdminAs(t, b, "root"), shareAdminAs(t, b, "ann")
	root.heartbeat(0, nil, "secret")
	for _, c := range []struct {
		shareAdmin
		want error
	}{{root, nil}, {ann, kerr.TopicAuthorizationFailed}} {
		group := c.roundTrip(&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"q"}}).(*kmsg.ShareGroupDescribeResponse).Groups[0]
		c.shareAdmin.want("description", group.ErrorCode, c.want)
		topic := c.roundTrip(&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
			GroupID: "q", Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "secret", Partitions: []int32{0}}},
		}}}).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0]
		if allowed := c.want == nil; allowed != (len(group.Members) > 0) || allowed != (topic.TopicID != [16]byte{}) {
			t.Errorf("allowed: %t, but got %d members and topic ID %x", allowed, len(group.Members), topic.TopicID)
		}
	}
}

// shareAdminAs logs in with the password "<user>-password".
func shareAdminAs(t *testing.T, b *troupetest.Broker, user string) shareAdmin {
	c := franz(t, []string{b.KafkaAddr()}, kgo.SASL(scram.Auth{User: user, Pass: user + "-password"}.AsSha256Mechanism()))
	return shareAdmin{t, func(r kmsg.Request) kmsg.Response {
		resp, err := c.SeedBrokers()[0].Request(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}}
}

func TestDeadLetterTopicExposesNoLaterTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("wages", 1),
		troupetest.WithUser("root", "root-password", "all"),
		troupetest.WithUser("ann", "ann-password", "all group:q group:native topic:jobs topic:dead"))
	ctx, root := t.Context(), b.Client(t, client.WithLogin("root", "root-password"))
	kafkaRoot, wages := shareAdminAs(t, b, "root"), []string{"wages"}
	succeeds := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	rejected := func(_ any, err error) {
		t.Helper()
		if !errors.Is(err, client.CodeInvalidRequest) || !strings.Contains(err.Error(), `chosen by user "ann"`) {
			t.Errorf("got %v, want a refusal that names ann", err)
		}
	}

	// The setting precedes the queue. Repeating it on the Kafka port does not approve it.
	shareAdminAs(t, b, "ann").set(catalog.QueueDeadLetterTopic, "dead", nil)
	kafkaRoot.set(catalog.QueueDeadLetterTopic, "dead", nil)
	kafkaRoot.heartbeat(0, kerr.InvalidRequest, "wages")
	kafkaRoot.reset("wages", kerr.InvalidRequest)
	rejected(root.Queue(ctx, "q", wages))
	rejected(root.CreateQueue(ctx, "q", wages, nil))
	succeeds(root.Queue(ctx, "q", []string{"jobs"}))
	kafkaRoot.set(catalog.QueueDeadLetterTopic, "other", nil)
	kafkaRoot.reset("wages", nil)

	ann := b.Client(t, client.WithLogin("ann", "ann-password"))
	succeeds(ann.CreateQueue(ctx, "native", []string{"jobs"}, deadLettersTo("dead")))
	alter := client.AlterQueueRequest{Queue: "native", AddTopics: wages}
	rejected(root.AlterQueue(ctx, alter))
	alter.Settings = deadLettersTo("dead")
	if _, err := root.AlterQueue(ctx, alter); err == nil || !strings.Contains(err.Error(), "may let other users read") {
		t.Errorf("got %v, want a refusal because ann would read the wages", err)
	}
	if _, err := root.CreateQueue(ctx, "refused", wages, deadLettersTo("dead")); err == nil ||
		b.Inside().Catalog().GroupSettings.At("refused") != nil {
		t.Errorf("got %v, want a refusal before any change", err)
	}
	alter.Settings = withNewReaders(alter.Settings)
	succeeds(root.AlterQueue(ctx, alter))
}

func TestKafkaPortChangesNoQueueOfUnreadableTopics(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("wages", 1), troupetest.WithUser("root", "root-password", "all"),
		troupetest.WithUser("ann", "ann-password", "all group:q"))
	root, ann := shareAdminAs(t, b, "root"), shareAdminAs(t, b, "ann")
	ann.set(catalog.QueueSchedule, "timestamp", nil)
	root.reset("wages", nil)
	ann.set(catalog.QueueSchedule, "timestamp", nil) // unchanged
	ann.set(catalog.QueueScheduleProtection, "false", kerr.TopicAuthorizationFailed)
	ann.delete(kerr.TopicAuthorizationFailed)
	root.delete(nil)
}

func withNewReaders(settings map[string]string) map[string]string {
	settings[catalog.QueueSharedTopics] = "*"
	return settings
}

func TestDeadLettersWaitWhileTheyWouldGainReaders(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pay", 1), troupetest.WithUser("analyst", "the password", "read topic:*"))
	ctx, root := t.Context(), b.Client(t)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(root.CreateQueue(ctx, "q", []string{"pay"}, deadLettersTo("dead")))
	must(nil, root.PutRules(ctx, []protocol.Rule{{User: "analyst", Host: "*", Deny: true, Operation: "read", Resource: "topic", Name: "pay"}}))
	enqueue(t, root, "pay", 0, "card")
	q, err := root.Queue(ctx, "q", nil)
	must(nil, err)
	got, err := q.Acquire(ctx, 1, time.Minute)
	must(nil, err)
	must(nil, q.Acknowledge(ctx, client.Ack{Delivery: got[0], Type: client.AckReject})[0])
	for {
		described, err := root.DescribeQueue(ctx, "q")
		must(nil, err)
		if p := described.Partitions[0]; p.DeadLettered > 0 {
			t.Fatal("the dead letter was written")
		} else if strings.Contains(p.Problem, "may let other users read") {
			return
		}
	}
}

func TestDeletedTopicStillGuardsItsQueue(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pay", 1), troupetest.WithUser("ann", "the password", "all group:q"))
	ctx, root, ann := t.Context(), b.Client(t), b.Client(t, client.WithLogin("ann", "the password"))
	if _, err := root.CreateQueue(ctx, "q", []string{"pay"}, nil); err != nil {
		t.Fatal(err)
	} else if err := root.DeleteTopic(ctx, "pay"); err != nil {
		t.Fatal(err)
	}
	_, altered := ann.AlterQueue(ctx, client.AlterQueueRequest{Queue: "q", Settings: withNewReaders(map[string]string{})})
	for _, err := range []error{altered, ann.DeleteQueue(ctx, client.DeleteQueueRequest{Queue: "q"})} {
		if !errors.Is(err, client.CodeNotAuthorized) || strings.Contains(err.Error(), "pay") {
			t.Errorf("got %v, want a denial without the topic's name", err)
		}
	}
}
