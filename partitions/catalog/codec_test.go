package catalog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"

	"github.com/google/go-cmp/cmp"
)

// raw makes a batch whose one record has this value.
func raw(value []byte) []byte {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, value, nil)
	bytes, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		panic(err)
	}
	return bytes
}

// golden pins each command's encoding, because logs keep it forever.
var golden = []struct {
	command Command
	bytes   string
}{
	{Bootstrap{Cluster: 0x0102, Node: 0x0304, At: 5}, "010102010000000000000403000000000000" + "0a"},
	{
		createTopicOld{
			name: "ab", partitions: 3, nodes: []id.Node{7, 8}, at: -1,
			settings: map[string]string{"replicas": "1", "max.message.bytes": "1MiB"},
		},
		"010202616206" + "02" + "116d61782e6d6573736167652e6279746573" + "04314d6942" + "087265706c69636173" + "0131" +
			"02" + "0700000000000000" + "0800000000000000" + "01",
	},
	{DeleteTopic{Topic: 300}, "0103ac02"},
	{ReserveProducers{Count: 1000}, "0104d00f"},
	{Forget{Replicas: []id.Replica{2, 300}}, "01050202ac02"},
	{Forget{}, "010500"},
	{
		AlterTopic{Topic: 300, Set: map[string]string{"replicas": "1"}, Unset: []string{"a", "b"}},
		"0106ac02" + "01" + "087265706c69636173" + "0131" + "02" + "0161" + "0162",
	},
	{AlterTopic{Topic: 16}, "0106100000"},
	{
		CreateTopic{
			Name: "ab", Partitions: 2, Placements: [][]id.Node{{7}, {9, 7, 8}}, At: -1,
			Settings: map[string]string{"replicas": "3"},
		},
		"010702616204" + "01" + "087265706c69636173" + "0133" + "02" + "01" + "0700000000000000" +
			"03" + "0900000000000000" + "0700000000000000" + "0800000000000000" + "01",
	},
	{
		Assign{Partition: id.Partition{Topic: 300, Number: 2}, Nodes: []id.Node{7}, Replace: []id.Replica{300}, If: -1},
		"0108ac0202" + "01" + "0700000000000000" + "01ac02" + "01",
	},
	{Assign{Partition: id.Partition{Topic: 1}, If: 4}, "01080100" + "00" + "00" + "08"},
	{Moved{Partition: id.Partition{Topic: 300, Number: 2}, Version: 5, Gone: []id.Replica{2, 300}}, "0109ac0202" + "0a" + "0202ac02"},
	{Enlist{Node: 7, Rack: "ab"}, "010a0700000000000000" + "026162"},
	{Drain{Node: 7, On: true}, "010b070000000000000001"},
	{Drain{Node: 7}, "010b070000000000000000"},
	{Dismiss{Node: 7}, "010c0700000000000000"},
	{
		Recover{Partition: id.Partition{Topic: 300, Number: 2}, Survivor: 300, If: 7, At: -1},
		"010dac0202" + "ac02" + "0e" + "01",
	},
	{Succeed{Epoch: 0x0102030405060708, Survivor: 300, At: -1}, "010e0807060504030201" + "ac02" + "01"},
	{Raise{Level: 2}, "010f02"},
	{Enlist{Node: 7, Rack: "ab", Level: 300}, "01100700000000000000" + "026162" + "ac02"},
	{
		AddPartitions{Topic: 300, Partitions: 4, Placements: [][]id.Node{{7}, {9, 7, 8}}},
		"0111ac0208" + "02" + "01" + "0700000000000000" + "03" + "0900000000000000" + "0700000000000000" + "0800000000000000",
	},
	{AddPartitions{Topic: 16, Partitions: 1}, "0111100200"},
	{Advertise{Node: 7, Kafka: Listener{Host: "ab", Port: 300, Advertised: true}}, "01120700000000000000" + "026162" + "ac02" + "01"},
	{Advertise{Node: 7}, "01120700000000000000" + "00" + "00" + "00"},
	{
		CreateInternal{Topic: 2, Name: "__g", Partitions: 1, Settings: map[string]string{"replicas": "1"}, Placements: [][]id.Node{{7}}, At: -1},
		"011302" + "035f5f67" + "02" + "01" + "087265706c69636173" + "0131" + "01" + "01" + "0700000000000000" + "01",
	},
	{
		PutCredentials{User: "ann", Credentials: []Credential{{Mechanism: 2, Salt: []byte("s"), StoredKey: Key("k"), ServerKey: Key("v"), Iterations: 4096}}},
		"0114" + "03616e6e" + "01" + "02" + "0173" + "016b" + "0176" + "8020",
	},
	{DeleteCredentials{User: "ann"}, "0115" + "03616e6e" + "00"},
	{DeleteCredentials{User: "ann", Mechanisms: []Mechanism{2, 1}}, "0115" + "03616e6e" + "02" + "0201"},
	{
		PutRules{Rules: []Rule{{Resource: 2, Pattern: 4, Name: "a-", Principal: "User:*", Host: "::1", Operation: 3, Permission: 2}}},
		"0116" + "01" + "0204" + "02612d" + "06557365723a2a" + "033a3a31" + "0302",
	},
	{DeleteRules{Rules: []Rule{{Resource: 4, Pattern: 3, Name: "k", Principal: "U", Host: "*", Operation: 12, Permission: 3}}}, "0117" + "01" + "0403" + "016b" + "0155" + "012a" + "0c03"},
	{
		CreateTopic{Name: "a", Partitions: 1, Placements: [][]id.Node{{7}}, At: -1, InheritsRetention: true},
		"0118" + "0161" + "02" + "00" + "01" + "01" + "0700000000000000" + "01",
	},
	{
		AlterSettings{Scope: ScopeGroup, Name: "g", Set: map[string]string{"a": "1"}, Unset: []string{"b"}},
		"0119" + "03" + "0167" + "01" + "0161" + "0131" + "01" + "0162",
	},
	{Assign{Partition: id.Partition{Topic: 1}, If: 4, Pinned: true}, "011c" + "080100" + "00" + "00" + "08"},
	{
		RevokeCertificates{Revocations: []Revocation{{Serial: "0A", Issuer: "i", Subject: "s", Expires: 1, At: 2}, {User: "u", IssuedBefore: 3}}},
		"0120" + "02" + "023041" + "0169" + "0173" + "02" + "00" + "00" + "04" + "00000000" + "0175" + "06" + "00",
	},
	{UnrevokeCertificates{Revocations: []Revocation{{User: "u"}}}, "0121" + "01" + "00000000" + "0175" + "0000"},
	{AddPartitions{Topic: 16, Partitions: 1, Pinned: true}, "011c" + "11100200"},
	{CreateTopic{Name: "a", Partitions: 1, At: -1, InheritsRetention: true, Pinned: true}, "011c" + "18" + "0161" + "02" + "00" + "00" + "01"},
	{
		CreateTopic{Name: "a", Partitions: 1, At: -1, InheritsRetention: true,
			Origin: &Origin{Backup: 7, Level: 3, LegacyPolicy: true, Inherited: map[string]string{"a": "1"}}},
		"011d" + "0161" + "02" + "00" + "00" + "01" + "01" + "0700000000000000" + "03" + "01" + "01" + "0161" + "0131",
	},
	{
		CreateTopic{Name: "a", Partitions: 1, At: -1, Origin: &Origin{Backup: 7, Level: 11, Mirror: true}},
		"0126" + "0161" + "02" + "00" + "00" + "01" + "00" + "0700000000000000" + "0b" + "00" + "00",
	},
	{AdvanceRestore{Topic: 300, To: RestoreLoaded}, "011e" + "ac02" + "02"},
	{RestoreUser{User: "ann"}, "011f" + "03616e6e" + "00"},
	{
		CopyRules{7, []Rule{{Resource: 4, Pattern: 3, Name: "k", Principal: "U", Host: "*", Operation: 12, Permission: 3}}},
		"0137" + "0700000000000000" + "01" + "0403" + "016b" + "0155" + "012a" + "0c03",
	},
	{AlterTopic{Topic: 16, Unset: []string{"a"}, RetentionFloor: 5}, "0139" + "10" + "00" + "010161" + "0a"},
	{AwaitTopics{Name: "q", Topics: []id.Topic{"a"}, Stop: true}, "013a" + "0171" + "01" + "0161" + "01"},
	{CopyUser{Source: 7, User: "ann"}, "0138" + "0700000000000000" + "03616e6e" + "00"},
	{OpenQueue{Name: "q", Topics: []id.TopicID{300, 16}, Time: -1, Earliest: true}, "0122" + "0171" + "02ac0210" + "01" + "01"},
	{DeleteQueue{Name: "q", Topics: []id.TopicID{16}}, "0123" + "0171" + "0110" + "00"},
	{DeleteQueue{Name: "q", DropSettings: true}, "0123" + "0171" + "00" + "01"},
	{
		AlterQuotas{Changes: []QuotaChange{{QuotaEntity{User: "u", DefaultClientID: true}, QuotaValues{1}, [QuotaKinds]bool{3: true}}}},
		"0127" + "01" + "0175" + "00" + "00" + "01" + "000000000000f03f" + "0000000000000000" + "0000000000000000" +
			"0000000000000000" + "00000001",
	},
	{Purged{Topics: []id.TopicID{16, 300}}, "0128" + "02" + "10" + "ac02"},
	{ClaimBucket{tier.Ownership{Revision: 2, Claims: []tier.Claim{{Generation: 3, Owner: 4, Token: 5}}, Outdated: true, Frozen: 6}, "u"},
		"0129" + "02" + "01" + "03040500000000000000" + "0001" + "06" + "0175"},
	{OpenQueue{Name: "q", Topics: []id.TopicID{16}, ReadCommitted: true, Mirrors: true}, "012a" + "0171" + "0110" + "000001"},
	{Demote{Node: 7, On: true, At: -1}, "012b" + "0700000000000000" + "01" + "01"},
	{
		MarkSlow{Node: 7, At: 1, Evidence: Slowness{300, 2, 3, 4}, Strikes: 5},
		"012c" + "0700000000000000" + "02" + "ac02020304" + "05",
	},
	{SkipIDs{Count: MinSkippedIDs}, "012d" + "8080808020"},
	{KeepDeletedTopics{}, "012e"},
	{HideTopic{Topic: 16, At: 5}, "012f" + "10" + "0a"},
	{PurgeDeleted{Topic: 16, Version: 3}, "0130" + "10" + "06"},
	{PurgeDeleted{Topic: 16, Version: 3, Reason: "x"}, "0134" + "10" + "06" + "0178"},
	{RestartDeleted{At: 5}, "0135" + "0a"},
	{OpenQueue{Name: "q", Topics: []id.TopicID{16}, ReadCommitted: true, Retries: true}, "0136" + "0171" + "0110" + "00000100"},
	{UndeleteTopic{Topic: 16, Name: "a", AllowNewReaders: true, At: 5}, "0131" + "10" + "0161" + "01" + "0a"},
	{HideTopic{Topic: 16, At: 5, By: "u"}, "0132" + "10" + "0a" + "0175"},
	{UndeleteTopic{Topic: 16, At: 5, Replace: 17, KeepAs: "b"}, "0133" + "10" + "00" + "00" + "0a" + "11" + "0162"},
}

func TestCommandBytes(t *testing.T) {
	for _, g := range golden {
		if got := hex.EncodeToString(Encode(g.command)); got != g.bytes {
			t.Errorf("%#v:\n got %s\nwant %s", g.command, got, g.bytes)
			continue
		}
		b, err := hex.DecodeString(g.bytes)
		if err != nil {
			t.Fatal(err)
		}
		back, err := Decode(b)
		if err != nil {
			t.Fatalf("%s: %v", g.bytes, err)
		}
		if d := cmp.Diff(g.command, back, cmp.AllowUnexported(createTopicOld{})); d != "" {
			t.Errorf("%s (-want +got):\n%s", g.bytes, d)
		}
		for cut := range b {
			if _, err := Decode(b[:cut]); !errors.Is(err, ErrInvalidCommand) {
				t.Errorf("%s cut at %d: %v", g.bytes, cut, err)
			}
		}
		if _, err := Decode(append(b, 0)); !errors.Is(err, ErrInvalidCommand) {
			t.Errorf("%s with a byte too many: %v", g.bytes, err)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	bad := []struct{ what, bytes string }{
		{"an earlier version than the first", "0003ac02"},
		{"no kind", "0100"},
		{"a padded number", "0103ac8200"},
		{"a count beyond the bytes", "0105ffffffff0f00"},
		{"settings out of order", "010201610202016201310161013100" + "00"},
		{"a name twice", "010201610202016101310161013100" + "00"},
		{"names out of order", "0106100002" + "0162" + "0161"},
		{"a name to unset twice", "0106100002" + "0161" + "0161"},
		{"a switch that is neither on nor off", "010b070000000000000002"},
		{"a partition beyond the most", "0108018080808008" + "00" + "00" + "00"},
		{"a feature level of 0, which has another kind", "01100700000000000000" + "026162" + "00"},
		{"a feature level beyond the most", "010f808004"},
		{"negative partitions", "01020161010000" + "00"},
	}
	for _, c := range bad {
		b, err := hex.DecodeString(c.bytes)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode(b); !errors.Is(err, ErrInvalidCommand) {
			t.Errorf("%s: %#v, %v", c.what, got, err)
		}
	}
}

const goldenSnapshot = "030ac100000000000000120502" + // format, version 5, cluster, next topic 18, replica 5, producer 1
	"02" + "01095f5f636174616c6f67" + "ce0f" + "00" + "01" + "01010700000000000000" + "01010700000000000000" + "00" + "00" + "00" + "00" + "00" + // __catalog
	"1001" + "61" + "a413" + "01" + "087265706c69636173" + "0131" + "01" + "01020700000000000000" + "01020700000000000000" + "00" + "00" + "02" + "02" + "00" +
	"02" + "1100" + "030700000000000000" + "1101" + "040800000000000000" + // doomed
	"01" + "0700000000000000" + "01" + "00" // nodes

// goldenSnapshotSettled is the same state in format 2.
const goldenSnapshotSettled = "020ac100000000000000120502" + // format, version 5, cluster, next topic 18, replica 5, producer 1
	"02" + "01095f5f636174616c6f67" + "ce0f" + "00" + "01" + "01010700000000000000" + "01010700000000000000" + "00" + "00" + "00" + "00" + // __catalog
	"1001" + "61" + "a413" + "01" + "087265706c69636173" + "0131" + "01" + "01020700000000000000" + "01020700000000000000" + "00" + "00" + "02" + "02" +
	"02" + "1100" + "030700000000000000" + "1101" + "040800000000000000" + // doomed
	"01" + "0700000000000000" + "01" + "00" // nodes

// goldenSnapshotOld is the same state in format 1.
const goldenSnapshotOld = "010ac100000000000000120502" + // format, version 5, cluster, next topic 18, replica 5, producer 1
	"02" + "01095f5f636174616c6f67" + "ce0f" + "00" + "01" + "01010700000000000000" + "01010700000000000000" + // __catalog
	"1001" + "61" + "a413" + "01" + "087265706c69636173" + "0131" + "01" + "01020700000000000000" + "01020700000000000000" +
	"02" + "1100" + "030700000000000000" + "1101" + "040800000000000000" // doomed

// goldenSnapshotEpoch is a catalog that was recovered and had nothing else in it.
const goldenSnapshotEpoch = "0404c1000000000000000700000001000000" + // format, version 2, cluster, epoch
	"908080808020" + "838080808020" + "828080808040" + // next topic, replica, producer: 2^40 further
	"01" + "01095f5f636174616c6f67" + "ce0f" + "00" + "01" + "01010700000000000000" + // __catalog
	"01" + "828080808020" + "0700000000000000" + "01" + "010700000000000000" + "0101" + "02" + "00" + // on its heir; replica 1 leaves
	"01" + "0a" + "010700000000000000" + "828080808020" + "00" + "02" + // its recovery
	"00" + "01" + "0700000000000000" + "01" + "00" // none doomed; nodes

func TestEpochSnapshotBytes(t *testing.T) {
	s := booted(t)
	s.want(Succeed{Epoch: 1<<32 | 7, Survivor: 1, At: 5}, nil)
	s.golden(goldenSnapshotEpoch)
}

// golden checks the state's snapshot against want, that want restores the state, and that no prefix
// of it decodes.
func (s *story) golden(want string) {
	t := s.t
	t.Helper()
	b := s.machine.Snapshot()
	if got := hex.EncodeToString(b); got != want {
		t.Fatalf("\n got %s\nwant %s", got, want)
	}
	restored := NewStateMachine()
	if err := restored.Restore(b); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(s.machine.State(), restored.State(), plainMaps); d != "" {
		t.Fatalf("restored (-want +got):\n%s", d)
	}
	for cut := range b {
		if err := NewStateMachine().Restore(b[:cut]); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("cut at %d: %v", cut, err)
		}
	}
}

// goldenSnapshotFresh is a catalog without user topics, whose one replica is moving to another
// node.
const goldenSnapshotFresh = "0504c1000000000000000000000000000000" + // format, version 2, cluster, epoch
	"100302" + // next topic 16, replica 3, producer 1
	"01" + "01095f5f636174616c6f67" + "ce0f" + "00" + "01" + "01010700000000000000" + // __catalog
	"01" + "020800000000000000" + "01" + "010700000000000000" + "00" + "02" + "00" + "00" + // on node 8, leaving node 7; versions, no recovery
	"02" + // fresh from replica 2 on
	"00" + "01" + "0700000000000000" + "01" + "00" // none doomed; nodes

func TestFreshSnapshotBytes(t *testing.T) {
	s := booted(t)
	s.want(Assign{Partition: Partition(), Nodes: []id.Node{8}, If: AnyVersion}, nil)
	s.golden(goldenSnapshotFresh)
	if a, _ := s.machine.State().Assignment(Partition()); a.Fresh != 2 {
		t.Errorf("fresh from replica %d", a.Fresh)
	}
	a, _ := s.machine.State().Assignment(Partition())
	s.want(Moved{Partition: Partition(), Version: a.Version, Gone: []id.Replica{1}}, nil)
	if b := s.machine.Snapshot(); b[0] != snapshotFormat {
		t.Errorf("when it has moved the snapshot has format %d", b[0])
	}
}

func TestSnapshotBytes(t *testing.T) {
	s := booted(t)
	a := topic("a", 1)
	a.Settings = map[string]string{"replicas": "1"}
	s.want(a, nil)
	s.want(topic("b", 2), nil)
	s.want(DeleteTopic{Topic: 17}, nil)
	s.want(topic("", 2), ErrInvalidName)
	b := s.machine.Snapshot()
	if got := hex.EncodeToString(b); got != goldenSnapshot {
		t.Fatalf("\n got %s\nwant %s", got, goldenSnapshot)
	}
	for cut := range b {
		if err := NewStateMachine().Restore(b[:cut]); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("cut at %d: %v", cut, err)
		}
	}
	broken := NewStateMachine()
	if err := broken.Restore(append([]byte{snapshotFormatAccess + 1}, b[1:]...)); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("another format: %v", err)
	}
	if d := cmp.Diff(NewStateMachine().State(), broken.State(), plainMaps); d != "" {
		t.Errorf("a refused snapshot changed the state (-want +got):\n%s", d)
	}
}

// A snapshot of the second format is the same state without recoveries.
func TestSettledSnapshotIsRead(t *testing.T) {
	var states [2]*StateMachine
	for i, golden := range []string{goldenSnapshotSettled, goldenSnapshot} {
		b, err := hex.DecodeString(golden)
		if err != nil {
			t.Fatal(err)
		}
		states[i] = NewStateMachine()
		if err := states[i].Restore(b); err != nil {
			t.Fatal(err)
		}
	}
	if d := cmp.Diff(states[1].State(), states[0].State(), plainMaps); d != "" {
		t.Fatalf("restored (-want +got):\n%s", d)
	}
}

// A format 1 snapshot is read: assignments had no version, and the founder was the only node.
func TestOldSnapshotIsRead(t *testing.T) {
	old, err := hex.DecodeString(goldenSnapshotOld)
	if err != nil {
		t.Fatal(err)
	}
	now, err := hex.DecodeString(goldenSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	got, want := NewStateMachine(), NewStateMachine()
	if err := got.Restore(old); err != nil {
		t.Fatal(err)
	}
	if err := want.Restore(now); err != nil {
		t.Fatal(err)
	}
	for _, topic := range want.State().Topics.All() {
		topic.Partitions[0].Version, topic.Partitions[0].Settled = 0, 0
	}
	if d := cmp.Diff(want.State(), got.State(), plainMaps); d != "" {
		t.Fatalf("restored (-want +got):\n%s", d)
	}
	for cut := range old {
		if err := NewStateMachine().Restore(old[:cut]); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("cut at %d: %v", cut, err)
		}
	}
}

// The old CreateTopic keeps its meaning: one replica per partition, round-robin over its nodes.
func TestOldCreateTopicIsRead(t *testing.T) {
	old, now := booted(t), booted(t)
	old.want(createTopicOld{name: "orders", partitions: 3, nodes: []id.Node{7, 8}, at: 1234}, nil)
	now.want(topic("orders", 3), nil)
	if d := cmp.Diff(now.machine.State(), old.machine.State(), plainMaps); d != "" {
		t.Fatalf("state (-want +got):\n%s", d)
	}
	old.want(createTopicOld{name: "a", partitions: 1}, ErrInvalidCommand)
	old.want(createTopicOld{name: "b", partitions: 0, nodes: []id.Node{7}}, ErrInvalidPartitions)
}

func FuzzDecode(f *testing.F) {
	for _, g := range golden {
		f.Add(Encode(g.command))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Decode(b)
		if err != nil {
			return
		}
		if again := Encode(c); !bytes.Equal(again, b) {
			t.Fatalf("%x was read as %#v, which is %x", b, c, again)
		}
		machine := NewStateMachine()
		machine.Apply(0, Batch(Bootstrap{Cluster: 0xc1, Node: 7}, 1, Raise{Level: NewestLevel}))
		machine.Apply(2, raw(b))
		if err := NewStateMachine().Restore(machine.Snapshot()); err != nil {
			t.Fatalf("%#v leads to a state that cannot be restored: %v", c, err)
		}
	})
}

func FuzzRestore(f *testing.F) {
	seed, err := hex.DecodeString(goldenSnapshot)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	old, err := hex.DecodeString(goldenSnapshotOld)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(old)
	epoch, err := hex.DecodeString(goldenSnapshotEpoch)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(epoch)
	level, err := hex.DecodeString(goldenSnapshotLevel)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(level)
	deleted, err := hex.DecodeString(goldenSnapshotDeleted)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(deleted)
	access, err := hex.DecodeString(goldenSnapshotAccess)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(access)
	queued, err := hex.DecodeString(goldenSnapshotQueues)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(queued)
	f.Add(NewStateMachine().Snapshot())
	f.Fuzz(func(t *testing.T, b []byte) {
		machine := NewStateMachine()
		if err := machine.Restore(b); err != nil {
			return
		}
		again := machine.Snapshot()
		if b[0] < snapshotFormat {
			if err := NewStateMachine().Restore(again); err != nil {
				t.Fatalf("%x was restored as %x: %v", b, again, err)
			}
			return
		}
		if !bytes.Equal(again, b) {
			t.Fatalf("%x was restored as %x", b, again)
		}
	})
}
