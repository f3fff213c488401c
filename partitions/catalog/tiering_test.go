package catalog

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

const testBucket = "s3://records/troupe"

// pairs parses "name=value name=value".
func pairs(s string) settings {
	all := settings{}
	for pair := range strings.FieldsSeq(s) {
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
	}
	return all
}

func setCluster(s string) AlterSettings { return AlterSettings{Scope: ScopeCluster, Set: pairs(s)} }

func kafkaTopic(name id.Topic, s string) CreateTopic {
	create := topic(name, 2)
	create.Settings, create.InheritsRetention = pairs(s), true
	return create
}

func tieredTopic(name id.Topic, s string) CreateTopic {
	return kafkaTopic(name, "remote.storage.enable=true "+s)
}

func withBucket(t *testing.T) *story {
	s := booted(t)
	s.want(Raise{Level: Tiering}, nil)
	s.want(setCluster("remote.storage.url="+testBucket), nil)
	return s
}

// refuse applies a command that must fail with ErrInvalidSetting and a message.
func (s *story) refuse(c Command, message string) {
	s.t.Helper()
	if err := s.want(c, ErrInvalidSetting).Err; !strings.Contains(err.Error(), message) {
		s.t.Errorf("%+v: got %q, want %q in it", c, err, message)
	}
}

// Released brokers stored every setting of tiered storage without effect, in any combination, and
// refused only remote.storage.enable=true.
func TestAnUpgradeAloneTiersNothing(t *testing.T) {
	s := &story{t: t, machine: NewStateMachineAtLevel(Tiering - 1)}
	s.want(Bootstrap{Cluster: 0xc1, Node: 7}, nil)
	s.want(Raise{Level: Tiering - 1}, nil)
	s.want(setCluster("log.local.retention.ms=1 log.local.retention.bytes=1"), nil)
	stored := map[id.Topic]string{
		"inherits":  "",
		"local":     "remote.storage.enable=false local.retention.ms=1 local.retention.bytes=0",
		"discard":   "remote.storage.enable=false remote.log.delete.on.disable=true remote.log.copy.disable=true",
		"above":     "retention.ms=5 local.retention.ms=9 remote.copy.lag.ms=99",
		"compacted": "cleanup.policy=compact local.retention.bytes=1",
	}
	before := map[id.Topic]partitions.Settings{}
	for name, set := range stored {
		created := s.want(kafkaTopic(name, set), nil).Topic
		before[name] = created.Effective()
		s.refuse(AlterTopic{Topic: created.ID, Set: pairs("remote.storage.enable=TRUE")}, "needs feature level 15")
	}
	s.refuse(tieredTopic("early", ""), "needs feature level 15")
	if r := s.apply(setCluster("remote.storage.url=" + testBucket)); r.Err == nil {
		t.Fatal("the bucket was set below its feature level")
	}

	released := s.machine.Snapshot()
	s.machine = NewStateMachine()
	if err := s.machine.Restore(released); err != nil {
		t.Fatal(err)
	}
	s.want(Raise{Level: Tiering}, nil)
	s.want(setCluster("remote.storage.url="+testBucket), nil)
	for name := range stored {
		unrelated := AlterTopic{Topic: s.machine.State().Topic(name).ID, Set: pairs("preallocate=true")}
		s.want(unrelated, nil)
		got := restored(t, s.machine).Topic(name)
		if e := got.Effective(); got.Tiered || e != before[name] || e.Tiering != (partitions.TierSettings{}) {
			t.Errorf("%s: tiered %v with %+v, was %+v", name, got.Tiered, e, before[name])
		}
		s.want(DeleteTopic{Topic: got.ID}, nil)
	}
	if purging := s.machine.State().Purging; purging != nil {
		t.Errorf("purging %v", purging)
	}
}

func TestTieringFollowsKafkasRules(t *testing.T) {
	for set, message := range map[string]string{
		"cleanup.policy=compact":                                  "only supports topics with cleanup.policy=delete",
		"cleanup.policy=delete,compact":                           "only supports topics with cleanup.policy=delete",
		"retention.ms=5 local.retention.ms=6":                     "local.retention.ms=6 must not be above retention.ms=5",
		"retention.bytes=5 local.retention.bytes=6":               "must not be above retention.bytes=5",
		"retention.ms=5 local.retention.ms=-1":                    "local.retention.ms must not be -1",
		"retention.bytes=0 local.retention.bytes=-1":              "local.retention.bytes must not be -1",
		"local.retention.ms=5 remote.copy.lag.ms=6":               "remote.copy.lag.ms=6 must not be above",
		"retention.bytes=5 remote.copy.lag.bytes=6":               "remote.copy.lag.bytes=6 must not be above",
		"remote.log.copy.disable=true local.retention.ms=5":       "must be -2 or equal to retention.ms",
		"remote.log.copy.disable=true local.retention.bytes=5000": "must be -2 or equal to retention.bytes",
	} {
		s := withBucket(t)
		s.refuse(tieredTopic("a", set), message)
		plain := s.want(kafkaTopic("a", set), nil).Topic // the rules apply only to tiered topics
		enable := AlterTopic{Topic: plain.ID, Set: pairs("remote.storage.enable=true")}
		if err := enable.Check(s.machine.State()); !errors.Is(err, ErrInvalidSetting) {
			t.Errorf("%s: Check returned %v", set, err)
		}
		s.refuse(enable, message)
		if s.machine.State().Topic("a").Tiered {
			t.Errorf("%s: a rejected change marked the topic", set)
		}
	}
}

func TestLocalRetention(t *testing.T) {
	for set, want := range map[string]partitions.Retention{
		"":                                       {},
		"retention.ms=9 local.retention.ms=9":    {},
		"retention.ms=-1 local.retention.ms=-1":  {},
		"retention.ms=9 local.retention.ms=0":    {ByAge: true},
		"retention.ms=-1 local.retention.ms=5":   {ByAge: true, Millis: 5},
		"local.retention.bytes=7":                {BySize: true, Bytes: 7},
		"cleanup.policy= retention.ms=9":         {ByAge: true, Millis: 9},
		"retention.bytes=8 remote.copy.lag.ms=1": {},
	} {
		got := withBucket(t).want(tieredTopic("a", "segment.bytes=2MiB segment.ms=3 "+set), nil).Topic.Effective().Tiering
		if d := cmp.Diff(partitions.TierSettings{
			Used: true, Upload: true, Local: want, SegmentBytes: 2 << 20, SegmentMillis: 3,
		}, got); d != "" {
			t.Errorf("%q (-want +got):\n%s", set, d)
		}
	}
	s := withBucket(t)
	s.want(tieredTopic("a", ""), nil)
	s.want(setCluster("log.local.retention.ms=5"), nil)
	if got := s.machine.State().Topic("a").Effective().Tiering.Local; got != (partitions.Retention{ByAge: true, Millis: 5}) {
		t.Errorf("with a cluster-wide default: %+v", got)
	}
}

func TestTieringNeedsABucket(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Tiering}, nil)
	s.refuse(tieredTopic("a", ""), "--set remote.storage.url=")
	if _, err := tieredTopic("a", "").Preview(s.machine.State(), 1); !errors.Is(err, ErrInvalidSetting) {
		t.Errorf("Preview returned %v", err)
	}
	a := s.want(topic("a", 1), nil).Topic.ID
	s.refuse(AlterTopic{Topic: a, Set: pairs("remote.storage.enable=true")}, "--set remote.storage.url=")
}

func TestBucketURLs(t *testing.T) {
	s := withBucket(t)
	for _, url := range []string{"s3://abc", "s3://abc/", "s3://a.b-c/x/y/", "s3://abc/été"} {
		s.want(setCluster("remote.storage.url="+url), nil)
	}
	for url, message := range map[string]string{
		"https://abc/x":               "must be s3://BUCKET/PREFIX",
		"s3:///x":                     "must be s3://BUCKET/PREFIX",
		"s3://key:hunter2@abc/x":      "must not contain credentials",
		"s3://key:hunter2/more@abc/x": "must not contain credentials",
		"s3://abc/x?secret=hunter2":   "takes no parameters",
		"s3://localhost:9000/abc":     "not a server",
		"s3://ab":                     "3 to 63",
		"s3://127.0.0.1/x":            "not an IP address",
		"s3://abc/x//y":               "empty part",
		"s3://abc/../y":               "empty part",
		"s3://abc/x\x01":              "control characters",
	} {
		err := s.want(setCluster("remote.storage.url="+url), ErrInvalidSetting).Err
		if !strings.Contains(err.Error(), message) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %q, want %q in it, and no secret", url, err, message)
		}
	}
}

func TestATopicStaysMarkedAsTiered(t *testing.T) {
	s := withBucket(t)
	a := s.want(kafkaTopic("a", "local.retention.ms=5"), nil).Topic.ID
	alter := func(set string, unset ...string) AlterTopic {
		return AlterTopic{Topic: a, Set: pairs(set), Unset: unset}
	}
	check := func(c AlterTopic, upload, discard bool) {
		t.Helper()
		s.want(c, nil)
		if e := restored(t, s.machine).Topic("a").Effective().Tiering; !e.Used || e.Upload != upload || e.Discard != discard {
			t.Errorf("after %+v: %+v", c, e)
		}
	}
	check(alter("remote.storage.enable=true"), true, false)
	s.refuse(alter("remote.storage.enable=false"), "cannot be turned off without deleting")
	s.refuse(alter("", RemoteStorageEnable), "cannot be turned off without deleting")
	check(alter("remote.log.copy.disable=true", localRetentionMillis), false, false)
	check(alter("remote.log.delete.on.disable=true", copyDisable), true, false)
	check(alter("remote.storage.enable=false"), false, true)
	check(alter("", RemoteStorageEnable, deleteOnDisable), false, false)

	s.refuse(alter("cleanup.policy=compact"), "has used tiered storage cannot be compacted")
	s.refuse(setCluster("log.cleanup.policy=compact"), `topic "a" has used tiered storage`)
	s.want(alter("cleanup.policy=delete"), nil)
	s.want(setCluster("log.cleanup.policy=compact"), nil)
	s.refuse(alter("", CleanupPolicy), "cannot be compacted")
	s.want(AddPartitions{Topic: a, Partitions: 3, Placements: inTurn(1)}, nil)
	s.want(DeleteTopic{Topic: a}, nil)
	if got, want := s.machine.State().Purging, []Purge{{Topic: a, Partitions: 3}}; !slices.Equal(got, want) {
		t.Errorf("purging %v, want %v", got, want)
	}
}

func TestTheBucketIsFixedWhileItIsUsed(t *testing.T) {
	s := withBucket(t)
	move, unset := setCluster("remote.storage.url=s3://other"), AlterSettings{Scope: ScopeCluster, Unset: []string{RemoteStorageURL}}
	a, b := s.want(tieredTopic("a", ""), nil).Topic.ID, s.want(tieredTopic("b", ""), nil).Topic.ID
	s.want(setCluster("remote.storage.url="+testBucket+"/"), nil)
	s.refuse(move, `may hold records of topic "a"`)
	s.refuse(unset, `may hold records of topic "a"`)

	s.want(DeleteTopic{Topic: b}, nil)
	s.want(Purged{Topics: []id.TopicID{a}}, nil) // not listed, so it is ignored
	s.want(DeleteTopic{Topic: a}, nil)
	both := s.machine.State()
	s.want(Purged{Topics: []id.TopicID{a}}, nil)
	s.refuse(move, "objects of deleted topics (1)")
	s.refuse(unset, "objects of deleted topics (1)")
	if want := []Purge{{a, 2}, {b, 2}}; !slices.Equal(both.Purging, want) {
		t.Errorf("a state that was handed out has %v, want %v", both.Purging, want)
	}
	s.want(Purged{Topics: []id.TopicID{a, b}}, nil)
	s.want(move, nil)
	s.want(unset, nil)
}

func TestTooManyPurgesStopNewTieredTopics(t *testing.T) {
	s := withBucket(t)
	kept := s.want(tieredTopic("kept", ""), nil).Topic.ID
	full := *s.machine.State()
	full.Purging = make([]Purge, maxPurging)
	if err := full.admitTiered(&Topic{ID: full.NextTopic, Tiered: true}); !errors.Is(err, ErrInvalidSetting) {
		t.Errorf("a new topic: %v", err)
	}
	if err := (AlterTopic{Topic: kept, Set: pairs("local.retention.ms=1")}).Check(&full); err != nil {
		t.Errorf("a topic that is tiered already: %v", err)
	}
}

func TestARestoreTiersBeforeRetentionStarts(t *testing.T) {
	for _, mirror := range []bool{false, true} {
		create := tieredTopic("a", "retention.ms=9 local.retention.ms=5 retention.bytes=1")
		// The default conflicts with retention.bytes, but the original topic had it.
		create.Origin = &Origin{Backup: 7, Mirror: mirror, Inherited: pairs("local.retention.bytes=2")}
		e := withBucket(t).want(create, nil).Topic.Effective()
		if e.Retention.ByAge || !e.Tiering.Upload || e.Tiering.Local != (partitions.Retention{ByAge: true, Millis: 5}) {
			t.Errorf("mirror %v: %+v", mirror, e)
		}
	}
}

// goldenSnapshotTiering is a catalog at feature level 15 with a tiered topic and a deleted one.
const goldenSnapshotTiering = "0e0cc10000000000000000000000000000000f1206020201095f5f636174616c6f67ce0f0f000000" +
	"0001010107000000000000000101070000000000000000000000000000100161a4130f010000011572656d6f74652e73746f72616765" +
	"2e656e61626c650474727565020102070000000000000001020700000000000000000006060000000103080000000000000001030800" +
	"00000000000000000606000000021100040700000000000000110105080000000000000001070000000000000001000f000000000100" +
	"00011272656d6f74652e73746f726167652e75726c1373333a2f2f7265636f7264732f74726f75706500000100000000000000011001" +
	"1102"

func TestTieringSnapshotBytes(t *testing.T) {
	s := withBucket(t)
	s.want(tieredTopic("a", ""), nil)
	s.want(DeleteTopic{Topic: s.want(tieredTopic("b", ""), nil).Topic.ID}, nil)
	s.golden(goldenSnapshotTiering)

	snapshot := s.machine.Snapshot()
	if err := NewStateMachineAtLevel(Tiering - 1).Restore(snapshot); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("the previous release: %v", err)
	}
	for _, purged := range []byte{16, 18} { // a live topic, and a future one
		snapshot[len(snapshot)-2] = purged
		if err := NewStateMachine().Restore(snapshot); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("a purge of topic %d: %v", purged, err)
		}
	}
}
