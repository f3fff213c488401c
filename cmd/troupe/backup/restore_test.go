package backup

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

type settings = map[string]string

func offsetsOf(t *testing.T, c *client.Client, group string) (all []string) {
	for _, o := range must(c.GroupOffsets(t.Context(), group, nil)) {
		all = append(all, fmt.Sprintf("%s/%d %d %q", o.Topic, o.Partition, o.Offset, o.Metadata))
	}
	return all
}

func TestRestoreIntoAClusterThatLosesABroker(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	broker := troupetest.Start(t, troupetest.WithTopic("orders", 3), troupetest.WithTopic("empty", 2))
	from := broker.Client(t)
	must(from.CreateTopic(ctx, "stamped", 1, settings{"message.timestamp.type": "LogAppendTime"}))
	for p := range int32(3) {
		produce(t, from, "orders", p, 30)
	}
	produce(t, broker.Client(t, client.WithCompression(batch.Zstd)), "stamped", 0, 3)
	must(from.AlterTopic(ctx, "stamped", settings{"max.message.bytes": "100"}, nil))
	must(from.DeleteRecords(ctx, "orders", map[int32]id.Offset{1: 25, 2: 300}))
	create(t, from, dir)

	cluster := troupetest.StartCluster(t, 3)
	to := cluster.Client(t)
	killed := -1
	r := &recorder{onAdd: func(step string, _ int64) {
		if step == "restoring" && killed < 0 {
			killed = max(cluster.Leader("orders", 0), 0)
			cluster.Kill(t, killed)
		}
	}}
	must(restore(ctx, to, dir, RestoreOptions{Observer: r, Replicas: 3, Rate: 512 << 10}))
	cluster.Start(t, killed)
	cluster.Kill(t, (killed+1)%3)
	topics := []string{"orders", "empty", "stamped"}
	if diff := cmp.Diff(contents(t, from, topics...), contents(t, to, topics...)); diff != "" {
		t.Errorf("-source +restored:\n%s", diff)
	}
	// This producer has the id of the one that wrote the restored batches.
	next := (&client.Record{Topic: "orders", Value: []byte("new")}).ToPartition(0)
	check(to.ProduceSync(ctx, next))
	if next.Offset != 300 {
		t.Errorf("the next record has offset %d", next.Offset)
	}
}

func TestInterruptedRestoreResumes(t *testing.T) {
	testenv.Long(t)
	from, dir := source(t, 60)
	create(t, from, dir)
	broker := troupetest.Start(t)
	to := broker.Client(t)
	ctx, r := interruptAt(t, "restoring", 200)
	if _, err := restore(ctx, to, dir, RestoreOptions{Observer: r, Rate: 512 << 10}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	broker.Restart(t)
	rejectsClients(t, broker)
	_, err := Confirm(t.Context(), to, nil)
	wantError(t, err, "unfinished")
	other := t.TempDir()
	create(t, from, other)
	_, err = restore(t.Context(), to, other, RestoreOptions{})
	wantError(t, err, "partly restored from another backup")

	r = new(recorder)
	must(restore(t.Context(), to, dir, RestoreOptions{Observer: r}))
	if diff := cmp.Diff(contents(t, from, "t"), contents(t, to, "t")); diff != "" || r.records["restoring"] > 400 {
		t.Errorf("the second run wrote %d of 600 records; -source +restored:\n%s", r.records["restoring"], diff)
	}
	if again := must(restore(t.Context(), to, dir, RestoreOptions{})); len(again.Topics) != 0 || len(again.Finished) != 1 {
		t.Errorf("a third run returned %+v", again)
	}
}

// rejectsClients checks that neither protocol reads or writes topic "t".
func rejectsClients(t *testing.T, broker *troupetest.Broker) {
	ctx := t.Context()
	c := broker.Client(t, client.WithRequestTimeout(time.Second), client.WithDeliveryTimeout(time.Second))
	_, listErr := c.ListOffsets(ctx, "t", client.FromEnd())
	_, fetchErr := c.FetchBatches(ctx, "t", 0, 0, 0, 1)
	if listErr == nil || fetchErr == nil || c.ProduceSync(ctx, &client.Record{Topic: "t"}) == nil {
		t.Errorf("a native client was served: %v, %v", listErr, fetchErr)
	}
	k := must(kgo.NewClient(kgo.SeedBrokers(broker.KafkaAddr())))
	defer k.Close()
	id := must(kmsg.NewPtrMetadataRequest().RequestWith(ctx, k)).Topics[0].TopicID
	records := batchAt(0, 1)
	must(new(batch.Decompressor).AdmitStored(records, batch.Limits{Bytes: 1000, Decompressed: 1000, Records: 1}))
	seed := k.SeedBrokers()[0]
	for _, code := range []int16{
		must((&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 100, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "t", TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
		}}).RequestWith(ctx, seed)).Topics[0].Partitions[0].ErrorCode,
		must((&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}}},
		}}).RequestWith(ctx, seed)).Topics[0].Partitions[0].ErrorCode,
		must((&kmsg.FetchRequest{ReplicaID: -1, SessionEpoch: -1, MaxBytes: 1000, Topics: []kmsg.FetchRequestTopic{
			{Topic: "t", TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}}},
		}}).RequestWith(ctx, seed)).Topics[0].Partitions[0].ErrorCode,
	} {
		if err := kerr.ErrorForCode(code); !kerr.IsRetriable(err) {
			t.Errorf("a Kafka client got %v, want a retriable error", err)
		}
	}
}

func TestRestoredGroupSkipsNoRecord(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("t", 5), troupetest.WithTopic("unread", 1)).Client(t)
	for p := range int32(5) {
		produce(t, from, "t", p, 2)
	}
	must(from.DeleteRecords(ctx, "t", map[int32]id.Offset{1: 12, 3: 4}))
	must(from.CommitGroupOffsets(ctx, "g", []client.OffsetCommit{
		{Topic: "t", Partition: 0, Offset: 7, Metadata: "mine"}, {Topic: "t", Partition: 1, Offset: 3},
		{Topic: "t", Partition: 2, Offset: 99}, {Topic: "t", Partition: 4, Offset: 15},
	}))
	check(from.RestoreGroup(ctx, client.ExportedGroup{Group: "g", Settings: settings{"consumer.session.timeout.ms": "50000"}}))
	create(t, from, dir)

	to := troupetest.Start(t).Client(t)
	r := &recorder{onAdd: func(step string, _ int64) {
		if step == "restoring" {
			must(to.SetGroupOffsets(ctx, "g", map[string]map[int32]id.Offset{"t": {4: 2}}))
		}
	}}
	must(restore(ctx, to, dir, RestoreOptions{Observer: r}))
	want := []string{`t/0 7 "mine"`, `t/1 12 ""`, `t/2 20 ""`, `t/3 4 ""`, `t/4 2 ""`}
	if diff := cmp.Diff(want, offsetsOf(t, to, "g")); diff != "" || !r.warned("has already committed offset 2") {
		t.Errorf("warnings %q; -want +got:\n%s", r.warnings, diff)
	}
	if groups := must(to.ExportMetadata(ctx, false)).Groups; len(groups) != 1 {
		t.Errorf("groups with settings: %v", groups)
	}
}

func TestRestoreWaitsForConsumersToStop(t *testing.T) {
	from, dir := source(t, 1)
	must(from.SetGroupOffsets(t.Context(), "g", map[string]map[int32]id.Offset{"t": {0: 5}}))
	create(t, from, dir)
	broker := troupetest.Start(t, troupetest.WithTopic("other", 1))
	to := broker.Client(t)
	var member *client.Group
	joinsLate := &recorder{onAdd: func(step string, _ int64) {
		if step == "restoring" {
			member = join(t, broker, "g", "other")
		}
	}}
	_, err := restore(t.Context(), to, dir, RestoreOptions{Observer: joinsLate})
	wantError(t, err, "stop its consumers")
	if topic := must(to.ExportMetadata(t.Context(), false)).Topics[1]; topic.Phase != protocol.RestoreLoading {
		t.Errorf("the topic serves the group without its offsets: %+v", topic)
	}
	check(member.Close())
	must(restore(t.Context(), to, dir, RestoreOptions{}))
	if got := offsetsOf(t, to, "g"); !cmp.Equal(got, []string{`t/0 5 ""`}) {
		t.Error(got)
	}
}

func TestRetentionIsSuspendedUntilConfirmed(t *testing.T) {
	from, dir := source(t, 1)
	must(from.AlterTopic(t.Context(), "t", settings{"retention.ms": "1h"}, nil))
	create(t, from, dir)
	broker := troupetest.Start(t)
	to := broker.Client(t)
	must(restore(t.Context(), to, dir, RestoreOptions{}))
	deletes := func() bool { return broker.Inside().Catalog().Topic("t").Effective().Retention.ByAge }
	if notices := must(to.DescribeCluster(t.Context())).Notices; deletes() || len(notices) != 1 {
		t.Errorf("retention applies: %v; notices: %q", deletes(), notices)
	}
	if confirmed := must(Confirm(t.Context(), to, nil)); !deletes() || len(confirmed) != 1 {
		t.Errorf("retention applies: %v; confirmed: %q", deletes(), confirmed)
	}
}

func TestRestoreLeavesOtherTopicsAlone(t *testing.T) {
	from, dir := source(t, 1)
	ctx := t.Context()
	must(from.CreateTopic(ctx, "taken", 1, nil))
	must(from.ClusterSettings(ctx, settings{"message.max.bytes": "5000"}, nil))
	create(t, from, dir)
	to := troupetest.Start(t, troupetest.WithTopic("taken", 1)).Client(t)
	_, err := restore(ctx, to, dir, RestoreOptions{})
	wantError(t, err, "exist in the cluster: taken")
	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"t"}}, DryRun: true}))
	if topics := must(to.ListTopics(ctx)); len(topics) != 1 {
		t.Fatalf("a refused restore and a dry run left %v", topics)
	}

	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Exclude: []string{"taken"}}}))
	got := must(to.ExportMetadata(ctx, false))
	if len(got.Settings) != 0 || got.Topics[1].Settings["max.message.bytes"] != "5000" {
		t.Errorf("the cluster's default must move to the restored topic: %+v", got)
	}
	_, err = to.RestoreRecords(ctx, &client.RestoreRecordsRequest{Topic: "taken", TopicID: got.Topics[0].TopicID, Next: 5})
	wantError(t, err, "not being restored")

	fresh := troupetest.Start(t).Client(t)
	must(restore(ctx, fresh, dir, RestoreOptions{}))
	if got := must(fresh.ExportMetadata(ctx, false)); got.Settings["message.max.bytes"] != "5000" || got.Topics[0].Settings != nil {
		t.Errorf("an empty cluster must get the default: %+v", got)
	}
}

func TestWhichUsersAndACLsAreRestored(t *testing.T) {
	acl := func(user string, deny bool, name string, prefixed bool) ACL {
		return ACL{User: user, Deny: deny, Resource: "topic", Name: name, Prefixed: prefixed}
	}
	m := &Manifest{ID: 1, Cluster: id.Cluster(7).String(), ACLs: []ACL{
		acl("ann", false, "orders", false), acl("gone", false, "orders", false), acl("ann", false, "*", false),
		acl("ben", true, "*", false), acl("cat", true, "or", true), acl("dan", true, "pay", true),
	}, Users: []User{{"ann", make([]Credential, 1)}, {"gone", make([]Credential, 1)}}}
	all := "2 users: ben * cat or dan pay ann orders gone orders ann *"
	narrow := "0 users: ben orders cat orders ann orders"
	ann, other := []protocol.ExportedUser{{User: "ann"}}, []protocol.ExportedTopic{{Topic: "other"}}
	for name, test := range map[string]struct {
		target  protocol.ExportMetadataResponse
		options RestoreOptions
		want    string
	}{
		"new cluster":  {protocol.ExportMetadataResponse{Users: ann}, RestoreOptions{}, all},
		"one topic":    {protocol.ExportMetadataResponse{Users: ann}, RestoreOptions{Selection: Selection{Topics: []string{"orders"}}}, narrow},
		"in use":       {protocol.ExportMetadataResponse{Users: ann, Topics: other}, RestoreOptions{}, narrow},
		"same cluster": {protocol.ExportMetadataResponse{Cluster: 7}, RestoreOptions{}, "0 users:"},
		"all access":   {protocol.ExportMetadataResponse{Cluster: 7}, RestoreOptions{AllAccess: true}, all},
	} {
		r := restoration{RestoreOptions: test.options, manifest: m, target: &test.target, topics: []Topic{{Name: "orders"}}}
		r.Observer = new(recorder)
		got := fmt.Sprint(len(r.users()), " users:")
		for _, a := range r.acls() {
			got += " " + a.User + " " + a.Name
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
