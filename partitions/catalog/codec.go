package catalog

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A command is the value of one record of __catalog-0:
//
//	+---------+------+------------------------------------------------------------+
//	| version | kind | body, by kind                                              |
//	| u8 = 1  | u8   |                                                            |
//	+---------+------+------------------------------------------------------------+
//	1 Bootstrap         cluster u64 | node u64 | at varint
//	2 (the old CreateTopic: see older.go)
//	3 DeleteTopic       topic uvarint
//	4 ReserveProducers  count varint
//	5 Forget            uvarint n, n × uvarint replica
//	6 AlterTopic        topic uvarint | settings | unset: uvarint n, n × string name, names ascending
//	7 CreateTopic       name string | partitions varint | settings | placements | at varint
//	8 Assign            partition | nodes | replace: uvarint n, n × uvarint replica | if varint
//	9 Moved             partition | version varint | gone: uvarint n, n × uvarint replica
//	10 Enlist           node u64 | rack string
//	11 Drain            node u64 | on u8: 0 or 1
//	12 Dismiss          node u64
//	13 Recover          partition | survivor uvarint | if varint | at varint
//	14 Succeed          epoch u64 | survivor uvarint | at varint
//	15 Raise            level uvarint
//	16 Enlist           node u64 | rack string | level uvarint, from 1 (kind 10 where that is 0)
//	17 AddPartitions    topic uvarint | partitions varint | placements
//	18 Advertise        node u64 | listener
//	19 CreateInternal   topic uvarint | name string | partitions varint | settings | placements | at varint
//	20 PutCredentials   user string | credentials
//	21 DeleteCredentials user string | uvarint n, n × mechanism u8
//	22 PutRules         rules
//	23 DeleteRules      rules
//	24 CreateTopic      as kind 7, for a topic that inherits the default retention
//	25 AlterSettings    scope u8 | name string | settings | unset: as in kind 6
//	26 AdvertiseKafka   node u64 | listener | setup
//	28 (pinned)         kind u8: 7, 8, 17 or 24 | the body of that kind, for a command with Pinned set
//	29 CreateTopic      as kind 7 | inherits retention u8 | backup u64 | level uvarint | legacy policy u8 | inherited: settings
//	30 AdvanceRestore   topic uvarint | phase u8
//	31 RestoreUser      as kind 20
//	32 RevokeCertificates   revocations
//	33 UnrevokeCertificates revocations
//	34 OpenQueue        name string | uvarint n, n × topic uvarint | time varint | earliest bool
//	35 DeleteQueue      name string | uvarint n, n × topic uvarint | drop settings u8: 0 or 1
//	36 OpenQueue        as kind 34, with ReadCommitted set
//	37 AlterSettings    as kind 25 | chosen by: principal
//	38 CreateTopic      as kind 29, for a mirror
//	39 AlterQuotas      uvarint n, n × (quota | 4 × unset bool)
//	40 Purged           uvarint n, n × uvarint topic, ascending
//	41 ClaimBucket      ownership | url string
//	42 OpenQueue        as kind 34 | read committed bool, with Mirrors set
//	43 Demote           node u64 | on bool | at varint
//	44 MarkSlow         node u64 | at varint | slowness | strikes u8
//	45 SkipIDs          count varint
//	46 KeepDeletedTopics (no body)
//	47 HideTopic        topic uvarint | at varint
//	48 PurgeDeleted     topic uvarint | version varint
//	49 UndeleteTopic    topic uvarint | name string | allow new readers bool | at varint
//	50 HideTopic        as kind 47 | by string, not empty
//	51 UndeleteTopic    as kind 49 | replace uvarint, not 0 | keep as string
//	52 PurgeDeleted     as kind 48 | reason string, not empty
//	53 RestartDeleted   at varint
//	54 OpenQueue        as kind 42 | mirrors bool, with Retries set
//	55 CopyRules        source u64 | rules
//	56 CopyUser         source u64 | as kind 20
//	57 AlterTopic       as kind 6 | retention floor varint, positive
//	58 AwaitTopics      name string | uvarint n, n × topic string | stop u8: 0 or 1
//
//	string     uvarint length, bytes
//	settings   uvarint n, n × (string name, string value), names ascending
//	principal  user string | host string | login u8: 0 password or none, 1 certificate, 2 token (from level 13 on)
//	           | groups string, only for a token; from level 31 on, the bit 0x80 of login is Principal.Copied
//	nodes      uvarint n, n × u64
//	placements uvarint n, n × nodes
//	partition  topic uvarint | number uvarint
//	listener   host string | port uvarint | advertised u8: 0 or 1
//	setup      addressing u8 | machine string | uvarint n, n × (name string | listener), names ascending
//	credentials uvarint n, n × (mechanism u8 | salt string | stored key string | server key string | iterations uvarint)
//	rules      uvarint n, n × (resource u8 | pattern u8 | name string | principal string | host string | operation u8 | permission u8)
//	           from level 26 on, a permission with the bit 0x80 is followed by: spelling string
//	revocations uvarint n, n × (serial string | issuer string | subject string | expires varint
//	           | user string | issued before varint | at varint)
//	quota      user string | default user bool | client id string | default client id bool
//	           | 4 × value u64: an IEEE 754 double, in the order of QuotaKind
//	ownership  revision uvarint | uvarint n, n × (generation uvarint | owner uvarint | token u64)
//	           | requested bool | outdated bool | frozen uvarint
//	slowness   4 × uvarint, in the order of Slowness
//
// Fixed-width integers are little-endian. Nothing may follow the body. A command has exactly one encoding.
const commandVersion = 1

// commandKind is stored on disk. Never change a value.
type commandKind uint8

const (
	kindBootstrap        commandKind = 1
	kindCreateTopicOld   commandKind = 2
	kindDeleteTopic      commandKind = 3
	kindReserveProducers commandKind = 4
	kindForget           commandKind = 5
	kindAlterTopic       commandKind = 6
	kindCreateTopic      commandKind = 7
	kindAssign           commandKind = 8
	kindMoved            commandKind = 9
	kindEnlist           commandKind = 10
	kindDrain            commandKind = 11
	kindDismiss          commandKind = 12
	kindRecover          commandKind = 13
	kindSucceed          commandKind = 14
	kindRaise            commandKind = 15
	kindEnlistWithLevel  commandKind = 16
	kindAddPartitions    commandKind = 17
	kindAdvertise        commandKind = 18
	kindCreateInternal   commandKind = 19

	kindPutCredentials    commandKind = 20
	kindDeleteCredentials commandKind = 21
	kindPutRules          commandKind = 22
	kindDeleteRules       commandKind = 23

	kindCreateInheriting commandKind = 24
	kindAlterSettings    commandKind = 25
	kindAdvertiseKafka   commandKind = 26
	kindPinned           commandKind = 28

	kindRestoreTopic   commandKind = 29
	kindAdvanceRestore commandKind = 30
	kindRestoreUser    commandKind = 31

	kindRevokeCertificates   commandKind = 32
	kindUnrevokeCertificates commandKind = 33

	kindOpenQueue   commandKind = 34
	kindDeleteQueue commandKind = 35

	kindOpenQueueCommitted commandKind = 36
	kindAlterSettingsBy    commandKind = 37

	kindMirrorTopic commandKind = 38

	kindAlterQuotas commandKind = 39

	kindPurged commandKind = 40

	kindClaimBucket commandKind = 41

	kindOpenQueueMirrors commandKind = 42

	kindDemote   commandKind = 43
	kindMarkSlow commandKind = 44

	kindSkipIDs commandKind = 45

	kindKeepDeletedTopics commandKind = 46
	kindHideTopic         commandKind = 47
	kindPurgeDeleted      commandKind = 48
	kindUndeleteTopic     commandKind = 49

	kindHideTopicBy     commandKind = 50
	kindReplaceTopic    commandKind = 51
	kindPurgeWithReason commandKind = 52
	kindRestartDeleted  commandKind = 53

	kindOpenQueueRetries commandKind = 54

	kindCopyRules commandKind = 55
	kindCopyUser  commandKind = 56

	kindAlterTopicFloor commandKind = 57
	kindAwaitTopics     commandKind = 58

	newestKind = kindAwaitTopics
)

// since returns the feature level that introduced a kind of command. A release without that level
// cannot decode the kind. Commands other than Raise are rejected until the cluster has reached it.
func (k commandKind) since() id.Level {
	switch {
	case k >= kindOpenQueueRetries:
		return SafeDefaults
	case k >= kindHideTopicBy:
		return SafeDeletion
	case k >= kindKeepDeletedTopics:
		return Undo
	case k >= kindSkipIDs:
		return Integrity
	case k >= kindDemote:
		return Demotions
	case k >= kindOpenQueueMirrors:
		return Interoperability
	case k >= kindClaimBucket:
		return Safeguards
	case k >= kindPurged:
		return Tiering
	case k >= kindAlterQuotas:
		return Quotas
	case k >= kindMirrorTopic:
		return Mirrors
	case k >= kindOpenQueueCommitted:
		return QueueKeys
	case k >= kindOpenQueue:
		return Queues
	case k >= kindRestoreTopic:
		return Operations
	case k >= kindCreateInheriting:
		return KafkaParity
	case k >= kindPutCredentials:
		return Access
	case k >= kindCreateInternal:
		return Groups
	case k >= kindRaise:
		return NodeLevels
	}
	return FirstLevel
}

func (Bootstrap) kind() commandKind        { return kindBootstrap }
func (DeleteTopic) kind() commandKind      { return kindDeleteTopic }
func (ReserveProducers) kind() commandKind { return kindReserveProducers }
func (Forget) kind() commandKind           { return kindForget }
func (Assign) kind() commandKind           { return kindAssign }
func (Moved) kind() commandKind            { return kindMoved }
func (Drain) kind() commandKind            { return kindDrain }
func (Dismiss) kind() commandKind          { return kindDismiss }
func (Recover) kind() commandKind          { return kindRecover }
func (Succeed) kind() commandKind          { return kindSucceed }
func (Raise) kind() commandKind            { return kindRaise }
func (Advertise) kind() commandKind        { return kindAdvertise }

func (c CreateTopic) kind() commandKind {
	switch {
	case c.Origin != nil && c.Origin.Mirror:
		return kindMirrorTopic
	case c.Origin != nil:
		return kindRestoreTopic
	case c.InheritsRetention:
		return kindCreateInheriting
	}
	return kindCreateTopic
}

func (c Enlist) kind() commandKind {
	if c.Level != 0 {
		return kindEnlistWithLevel
	}
	return kindEnlist
}

// Encode returns a command's encoding. Equal commands have equal encodings.
func Encode(c Command) []byte {
	if storedKind(c) == kindPinned {
		return c.encode([]byte{commandVersion, byte(kindPinned), byte(c.kind())})
	}
	return c.encode([]byte{commandVersion, byte(c.kind())})
}

// Decode decodes the output of Encode. It returns partitions.ErrNewer if a newer release may have
// written b, and ErrInvalidCommand for any other invalid input.
func Decode(b []byte) (Command, error) { return decode(b, NewestLevel) }

// decode decodes a command as a release would that supports feature levels up to maxLevel.
func decode(b []byte, maxLevel id.Level) (Command, error) {
	r := reader{rest: b}
	version, kind := r.byte(), commandKind(r.byte())
	if !r.bad && (version > commandVersion || version == commandVersion && (kind > newestKind || kind.since() > maxLevel)) {
		return nil, fmt.Errorf("unsupported command (version %d, kind %d): this broker supports command version %d "+
			"and feature levels up to %d: %w",
			version, kind, commandVersion, maxLevel, partitions.ErrNewer)
	}
	if !r.bad && version != commandVersion {
		return nil, fmt.Errorf("unsupported command version %d: %w", version, ErrInvalidCommand)
	}
	c := decodeBody(kind, &r)
	if c == nil || r.bad || len(r.rest) != 0 {
		return nil, fmt.Errorf("cannot decode command of kind %d (%d bytes): %w", kind, len(b), ErrInvalidCommand)
	}
	if raise, ok := c.(Raise); ok && raise.Level > maxLevel {
		return nil, errLevelTooHigh(raise.Level, maxLevel)
	}
	return c, nil
}

// errLevelTooHigh returns the error for a cluster whose feature level is above maxLevel.
func errLevelTooHigh(level, maxLevel id.Level) error {
	return fmt.Errorf("the cluster is at feature level %d, but this broker only supports levels up to %d: %w",
		level, maxLevel, partitions.ErrNewer)
}

func decodeBody(kind commandKind, r *reader) Command {
	switch kind {
	case kindBootstrap:
		return Bootstrap{Cluster: id.Cluster(r.fixed()), Node: id.Node(r.fixed()), At: id.Timestamp(r.varint())}
	case kindCreateTopic, kindCreateInheriting:
		c := CreateTopic{Name: id.Topic(r.string()), Partitions: int32(r.within(r.varint(), 1<<31-1))}
		c.Settings = r.settings()
		c.Placements = r.placements()
		c.At, c.InheritsRetention = id.Timestamp(r.varint()), kind == kindCreateInheriting
		return c
	case kindRestoreTopic, kindMirrorTopic:
		return decodeRestoreTopic(kind, r)
	case kindAdvanceRestore:
		return AdvanceRestore{Topic: id.TopicID(r.uvarint()), To: RestorePhase(r.byte())}
	case kindPinned:
		return decodePinned(r)
	case kindAlterSettings, kindAlterSettingsBy:
		return decodeAlterSettings(kind, r)
	case kindCreateTopicOld:
		return decodeCreateTopicOld(r)
	case kindDeleteTopic, kindKeepDeletedTopics, kindHideTopic, kindPurgeDeleted, kindUndeleteTopic,
		kindHideTopicBy, kindReplaceTopic, kindPurgeWithReason, kindRestartDeleted:
		return decodeDeletionCommand(kind, r)
	case kindReserveProducers:
		return ReserveProducers{Count: r.varint()}
	case kindSkipIDs:
		return SkipIDs{Count: r.varint()}
	case kindForget:
		return Forget{Replicas: r.replicas()}
	case kindPurged:
		return Purged{Topics: r.topicIDs()}
	case kindClaimBucket:
		return ClaimBucket{Ownership: r.ownership(), URL: r.string()}
	case kindAlterTopic, kindAlterTopicFloor:
		return decodeAlterTopic(kind, r)
	case kindAssign:
		return Assign{Partition: r.partition(), Nodes: r.nodes(), Replace: r.replicas(), If: id.Offset(r.varint())}
	case kindMoved:
		return Moved{Partition: r.partition(), Version: id.Offset(r.varint()), Gone: r.replicas()}
	case kindEnlist:
		return Enlist{Node: id.Node(r.fixed()), Rack: r.string()}
	case kindEnlistWithLevel:
		c := Enlist{Node: id.Node(r.fixed()), Rack: r.string(), Level: r.level()}
		r.within(int64(c.Level)-1, 1<<16) // level 0 is encoded as kindEnlist
		return c
	case kindRaise:
		return Raise{Level: r.level()}
	case kindAddPartitions:
		return AddPartitions{Topic: id.TopicID(r.uvarint()), Partitions: int32(r.within(r.varint(), 1<<31-1)), Placements: r.placements()}
	case kindAdvertise:
		return Advertise{Node: id.Node(r.fixed()), Kafka: r.listener()}
	case kindCreateInternal:
		return decodeCreateInternal(r)
	case kindAdvertiseKafka:
		return decodeAdvertiseKafka(r)
	case kindOpenQueue, kindOpenQueueCommitted, kindOpenQueueMirrors, kindOpenQueueRetries, kindDeleteQueue, kindAwaitTopics:
		return decodeQueueCommand(kind, r)
	case kindDrain:
		return Drain{Node: id.Node(r.fixed()), On: r.bool()}
	case kindDemote, kindMarkSlow:
		return decodeDemotionCommand(kind, r)
	case kindDismiss:
		return Dismiss{Node: id.Node(r.fixed())}
	case kindRecover:
		return Recover{Partition: r.partition(), Survivor: id.Replica(r.uvarint()), If: id.Offset(r.varint()), At: id.Timestamp(r.varint())}
	case kindSucceed:
		return Succeed{Epoch: id.Epoch(r.fixed()), Survivor: id.Replica(r.uvarint()), At: id.Timestamp(r.varint())}
	}
	return decodeSecurityBody(kind, r)
}

// decodeSecurityBody is decodeBody for security commands. It returns nil for other kinds.
func decodeSecurityBody(kind commandKind, r *reader) Command {
	switch kind {
	case kindPutCredentials:
		return PutCredentials{User: r.string(), Credentials: r.credentials()}
	case kindDeleteCredentials:
		return decodeDeleteCredentials(r)
	case kindPutRules:
		return PutRules{Rules: r.rules()}
	case kindDeleteRules:
		return DeleteRules{Rules: r.rules()}
	case kindRestoreUser:
		return RestoreUser{User: r.string(), Credentials: r.credentials()}
	case kindCopyRules:
		return CopyRules{Source: r.fixed(), Rules: r.rules()}
	case kindCopyUser:
		return CopyUser{Source: r.fixed(), User: r.string(), Credentials: r.credentials()}
	case kindAlterQuotas:
		return decodeAlterQuotas(r)
	case kindRevokeCertificates:
		return RevokeCertificates{Revocations: r.revocations()}
	case kindUnrevokeCertificates:
		return UnrevokeCertificates{Revocations: r.revocations()}
	}
	return nil
}

func (c Bootstrap) encode(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(c.Cluster))
	b = binary.LittleEndian.AppendUint64(b, uint64(c.Node))
	return binary.AppendVarint(b, int64(c.At))
}

func (c CreateTopic) encode(b []byte) []byte {
	b = appendString(b, string(c.Name))
	b = binary.AppendVarint(b, int64(c.Partitions))
	b = appendSettings(b, c.Settings)
	b = binary.AppendVarint(appendPlacements(b, c.Placements), int64(c.At))
	if c.Origin != nil {
		b = c.Origin.encode(appendBool(b, c.InheritsRetention))
	}
	return b
}

func (c DeleteTopic) encode(b []byte) []byte { return binary.AppendUvarint(b, uint64(c.Topic)) }

func (c ReserveProducers) encode(b []byte) []byte { return binary.AppendVarint(b, c.Count) }

func (c Forget) encode(b []byte) []byte { return appendReplicas(b, c.Replicas) }

func (c Assign) encode(b []byte) []byte {
	b = appendNodes(appendPartition(b, c.Partition), c.Nodes)
	return binary.AppendVarint(appendReplicas(b, c.Replace), int64(c.If))
}

func (c Moved) encode(b []byte) []byte {
	b = binary.AppendVarint(appendPartition(b, c.Partition), int64(c.Version))
	return appendReplicas(b, c.Gone)
}

func (c Enlist) encode(b []byte) []byte {
	b = appendString(binary.LittleEndian.AppendUint64(b, uint64(c.Node)), c.Rack)
	if c.Level != 0 {
		b = binary.AppendUvarint(b, uint64(c.Level))
	}
	return b
}

func (c Raise) encode(b []byte) []byte { return binary.AppendUvarint(b, uint64(c.Level)) }

func (c Advertise) encode(b []byte) []byte {
	return c.Kafka.encode(binary.LittleEndian.AppendUint64(b, uint64(c.Node)))
}

func (c Drain) encode(b []byte) []byte {
	return appendBool(binary.LittleEndian.AppendUint64(b, uint64(c.Node)), c.On)
}

func (c Dismiss) encode(b []byte) []byte { return binary.LittleEndian.AppendUint64(b, uint64(c.Node)) }

func (c Recover) encode(b []byte) []byte {
	b = binary.AppendUvarint(appendPartition(b, c.Partition), uint64(c.Survivor))
	return binary.AppendVarint(binary.AppendVarint(b, int64(c.If)), int64(c.At))
}

func (c Succeed) encode(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(c.Epoch))
	return binary.AppendVarint(binary.AppendUvarint(b, uint64(c.Survivor)), int64(c.At))
}
