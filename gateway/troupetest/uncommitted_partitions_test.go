package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// fetchedOffsets returns the offsets that a client is told for group g in the first partitions of topic t.
func fetchedOffsets(t *testing.T, c *kgo.Client, partitions ...int32) (offsets []int64) {
	t.Helper()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Topics = "g", []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: partitions}}
	resp, err := req.RequestWith(t.Context(), c)
	if err != nil || resp.ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
	for _, p := range resp.Topics[0].Partitions {
		offsets = append(offsets, p.Offset)
	}
	return offsets
}

// Partition 0 has a commit, 1 was empty when the group subscribed, 2 had a record, and 3 is added.
func TestGroupSkipsNoPartitionWithoutCommit(t *testing.T) {
	for _, c := range []struct {
		name  string
		level id.Level
		want  []int64
	}{{"at the feature level", catalog.SafeDefaults, []int64{1, 0, -1, 0}}, {"below it", catalog.SafeDefaults - 1, []int64{1, -1, -1, -1}}} {
		t.Run(c.name, func(t *testing.T) {
			b := troupetest.Start(t, troupetest.WithTopic("t", 3), troupetest.WithFeatureLevel(c.level))
			seeds := []string{b.KafkaAddr()}
			write := func(partitions ...int32) {
				p := franz(t, seeds, kgo.RecordPartitioner(kgo.ManualPartitioner()))
				for _, n := range partitions {
					if err := p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: n}).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
			}
			write(0, 2)
			for written := time.Now().UnixMilli(); time.Now().UnixMilli() == written; {
			}
			member := franz(t, seeds, kgo.ClientID("app"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
			records := slices.DeleteFunc(franzReads(t, member, 2), func(r *kgo.Record) bool { return r.Partition != 0 })
			write(1, 2)
			if got := fetchedOffsets(t, member, 0, 1, 2); !slices.Equal(got, []int64{-1, c.want[1], -1}) {
				t.Errorf("before its first commit, the group got %v", got)
			}
			if err := member.CommitRecords(t.Context(), records...); err != nil {
				t.Fatal(err)
			} else if _, err := b.Client(t).AddPartitions(t.Context(), "t", 4); err != nil {
				t.Fatal(err)
			}
			write(3)
			if got := fetchedOffsets(t, member, 0, 1, 2, 3); !slices.Equal(got, c.want) {
				t.Errorf("the member got %v, want %v", got, c.want)
			}
			if got := fetchedOffsets(t, franz(t, seeds), 0, 1, 2, 3); !slices.Equal(got, []int64{1, -1, -1, -1}) {
				t.Errorf("a tool got %v", got)
			}
		})
	}
}

// In each case, the last partition of t has a record when the member first asks where to start.
func TestGroupSkipsNoNewTopic(t *testing.T) {
	for name, c := range map[string]struct {
		exists, commits, recreated, restarts, unchanged, early bool
		want                                                   int64
	}{
		"created while the member runs":               {},
		"grown while a member without commits runs":   {exists: true},
		"grown before a member without commits joins": {exists: true, restarts: true},
		"created before the member joins":             {restarts: true},
		"empty when a member without commits left":    {exists: true, restarts: true, unchanged: true},
		"written before the group's first member":     {exists: true, unchanged: true, early: true, restarts: true, want: -1},
		"grown while the group is stopped":            {exists: true, commits: true, restarts: true},
		"recreated while the group is stopped":        {exists: true, commits: true, recreated: true, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := troupetest.Start(t, troupetest.WithTopic("other", 1))
			admin, seeds := b.Client(t), []string{b.KafkaAddr()}
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			kafka := franz(t, seeds, kgo.ClientID("app"), kgo.MaxVersions(kversion.V4_0_0()))
			beat := func(member string, epoch int32) {
				req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
				req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = "g", member, epoch, 60000
				req.SubscribedTopicNames, req.Topics = []string{"other", "t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
				resp, err := req.RequestWith(t.Context(), kafka)
				check(err)
				check(kerr.ErrorForCode(resp.ErrorCode))
			}
			create := func() {
				_, err := admin.CreateTopic(t.Context(), "t", 1, nil)
				check(err)
			}
			if c.exists {
				create()
			}
			if c.commits {
				req := kmsg.NewPtrOffsetCommitRequest()
				req.Group = "g"
				req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}
				resp, err := req.RequestWith(t.Context(), kafka)
				check(err)
				check(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
			}
			if c.early {
				check(franz(t, seeds).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
				for written := time.Now().UnixMilli(); time.Now().UnixMilli() == written; {
				}
			}
			beat("first", 0)
			var last int32
			if c.exists {
				fetchedOffsets(t, kafka, 0)
			}
			switch {
			case c.unchanged:
			case c.recreated:
				_, err := admin.ClusterSettings(t.Context(), map[string]string{catalog.DeletedTopicRetention: "1d"}, nil)
				check(err)
				check(franz(t, seeds).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
				check(admin.DeleteTopic(t.Context(), "t"))
				create()
			case c.exists:
				_, err := admin.AddPartitions(t.Context(), "t", 2)
				check(err)
				last = 1
			default:
				create()
			}
			producer := franz(t, seeds, kgo.RecordPartitioner(kgo.ManualPartitioner()))
			check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: last}).FirstErr())
			if c.restarts {
				for written := time.Now().UnixMilli(); time.Now().UnixMilli() == written; {
				}
				beat("first", -1)
				beat("second", 0)
			}
			if got := fetchedOffsets(t, kafka, last); got[0] != c.want {
				t.Errorf("the member starts at %d, want %d", got[0], c.want)
			}
		})
	}
}

// KafkaJS commits -1 after OFFSET_OUT_OF_RANGE, and also when its user resets a group to the end.
func TestCommitOfLatestResumesAnOvertakenGroup(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	member := franz(t, []string{b.KafkaAddr()}, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	for range 3 {
		if err := member.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	franzReads(t, member, 3)
	if _, err := b.Client(t).DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 2}); err != nil {
		t.Fatal(err)
	}
	for old, want := range map[int64]int64{1: 2, 2: -1} {
		for _, offset := range []int64{old, -1} {
			member.CommitOffsetsSync(t.Context(), map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: offset}}}, nil)
		}
		if got := fetchedOffsets(t, member, 0); got[0] != want {
			t.Errorf("after a commit of %d, the offset is %d, want %d", old, got[0], want)
		}
	}
	for _, offset := range []int64{3, -2} {
		member.CommitOffsetsSync(t.Context(), map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: offset}}}, nil)
	}
	if got := fetchedOffsets(t, member, 0); got[0] != 2 {
		t.Errorf("after a reset to the earliest offset, it is %d, want 2", got[0])
	}
}

func TestCommitOfLatestResumesAnOvertakenPartitionWithoutACommit(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	member := franz(t, []string{b.KafkaAddr()}, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	write := func() {
		if err := member.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write()
	franzReads(t, member, 1) // so it has subscribed
	write()
	if _, err := b.Client(t).DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 1}); err != nil {
		t.Fatal(err)
	}
	member.CommitOffsetsSync(t.Context(), map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: -1}}}, nil)
	if got := fetchedOffsets(t, member, 0); got[0] != 1 {
		t.Errorf("the offset is %d, want 1", got[0])
	}
}

// Compaction drops the append times that would otherwise show this.
func TestGroupRemembersTheEmptyPartitionsOfACompactedTopic(t *testing.T) {
	b := troupetest.Start(t)
	if _, err := b.Client(t).CreateTopic(t.Context(), "t", 2, map[string]string{catalog.CleanupPolicy: "compact"}); err != nil {
		t.Fatal(err)
	}
	member := franz(t, []string{b.KafkaAddr()}, kgo.ConsumerGroup("g"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := member.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("k")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	member.AddConsumeTopics("t")
	franzReads(t, member, 1)
	var marks []groups.Deletion
	for deadline := time.Now().Add(time.Minute); len(marks) == 0 && time.Now().Before(deadline); {
		answer := make(chan groups.Answer, 1)
		b.Inside().Coordinate(&groups.FetchSubscriptions{Group: "g", Preview: true}, func(a groups.Answer) { answer <- a })
		for _, s := range (<-answer).(*groups.Subscriptions).All {
			marks = s.Deletions
		}
	}
	if want := []groups.Deletion{{Partition: 1, At: groups.Unread}}; !slices.Equal(marks, want) {
		t.Errorf("the marks are %v, want %v", marks, want)
	}
}

func TestNewGroupSkipsNothingThatWasCompactedLater(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithCompactedTopic("t", 2))
	member := franz(t, []string{b.KafkaAddr()}, kgo.ConsumerGroup("g"), kgo.DisableAutoCommit(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	write := func(partition int32) {
		if err := member.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: partition, Key: []byte("k")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write(0)
	member.AddConsumeTopics("t")
	franzReads(t, member, 1)
	write(1)
	write(1)
	if err := b.Compact(t.Context(), "t"); err != nil {
		t.Fatal(err)
	} else if got := fetchedOffsets(t, member, 1); got[0] != 0 {
		t.Errorf("the member starts at %d", got[0])
	}
}

func TestNativeGroupFromTheEndSkipsNoAddedPartition(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	ctx, c := t.Context(), b.Client(t)
	if _, err := c.SetGroupOffsets(ctx, "g", map[string]map[int32]id.Offset{"t": {0: 0}}); err != nil {
		t.Fatal(err)
	} else if _, err := c.AddPartitions(ctx, "t", 2); err != nil {
		t.Fatal(err)
	}
	c = b.Client(t)
	enqueue(t, c, "t", 1, "new")
	assigned := make(chan struct{}, 1)
	g, err := c.Group(ctx, "g", []string{"t"}, client.GroupFrom(client.FromEnd()),
		client.GroupAssigned(func(map[string][]int32) { assigned <- struct{}{} }))
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	<-assigned
	enqueue(t, c, "t", 1, "later")
	for r, err := range g.Records(ctx) {
		if err != nil || string(r.Value) != "new" {
			t.Errorf("the first record is %+v, %v", r, err)
		}
		break
	}
}
