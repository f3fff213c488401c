package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A snapshot is the whole State; a checkpoint of the catalog's partition carries it (and its checksum):
//
//	+---------+---------+---------+-------+---------+------------+--------------+---------------+--------+--------+-------+
//	| format  | version | cluster | epoch | level   | next topic | next replica | next producer | topics | doomed | nodes |
//	| u8 = 17 | varint  | u64     | u64   | uvarint | uvarint    | uvarint      | varint        |        |        |       |
//	+---------+---------+---------+-------+---------+------------+--------------+---------------+--------+--------+-------+
//	topics      uvarint n, n × topic, ids ascending
//	topic       id uvarint | name string | created varint | level uvarint | inherits retention u8 | legacy policy u8
//	            | restore phase u8, from format 9 on | backup u64, unless the phase is 0
//	            | mirror bool, from format 12 on, unless the phase is 0
//	            | retention floor varint | key index changes uvarint, both from format 20 on
//	            | settings | partitions: uvarint n, n × assignment
//	assignment  founders | replicas | leaving | ruined: uvarint n, n × uvarint replica | version varint | settled varint
//	            | recoveries: uvarint n, n × recovery | fresh uvarint | pinned u8, from format 8 on
//	            founders, replicas, leaving: uvarint n, n × placed
//	recovery    at varint | survivor placed | heir uvarint | given up: uvarint n, n × placed | version varint
//	doomed      uvarint n, n × (partition | placed), replicas ascending
//	nodes       uvarint n, n × (node u64 | state u8 | rack string | level uvarint | number uvarint | listener), ids ascending
//	            | next number uvarint
//	security    uvarint n, n × (name string | since varint | credentials), names ascending | rules, ascending; after nodes
//	configs     cluster: settings | brokers, groups: uvarint n, n × (name string | settings), names ascending; after security
//	kafka       per broker u8: 0 or 1 | uvarint n, n × (node u64 | setup), ids ascending; after configs
//	revoked     last user deleted u8: 0 or 1 | revocations, ascending; after kafka, from format 9 on
//	queues      last id uvarint | uvarint n, n × (name string | uvarint m, m × queue topic), names ascending;
//	            after revoked, from format 10 on
//	queue topic topic uvarint | id uvarint | opened varint | partitions varint | earliest bool, topics ascending
//	dead letter users  uvarint n, n × (group string | principal), groups ascending; after queues, from format 11 on
//	quotas      uvarint n, n × quota, entities ascending; after dead letter users, from format 13 on
//	tiering     tiered: topic ids | purging: topic ids | for each of those, partitions uvarint; after quotas,
//	            from format 14 on
//	ownership   as in a command; after tiering, from format 15 on
//	retired     uvarint n, n × (name string | source u64); after ownership, from format 16 on
//	demotions   for each node: cause u8 | since varint | slowness | strikes u8 | slow until varint; after retired,
//	            from format 17 on
//	deleted     see encodeDeleted; after demotions, from format 18 on
//	names       see encodeNames; after deleted, from format 19 on
//	copies      uvarint n, n × (index of a rule uvarint | source u64), ascending
//	            | uvarint n, n × (user string | source u64), ascending; after names, from format 20 on
//	awaited     uvarint n, n × (queue string | topic string), oldest first; after copies, from format 20 on
//	topic ids   uvarint n, n × uvarint topic, ascending
//	placed      replica uvarint | node u64
//
// The primitives are those of commands (codec.go). Equal states have equal snapshots. The feature level
// determines the format:
//
//   - Format 20 is written while a user or an ACL is marked as a copy, a topic has a RetentionFloor or
//     KeyIndexChanges, or a queue awaits a topic. All need level SafeDefaults.
//   - Format 18 is written unless its section is all zero, which needs level Undo. From level SafeDeletion on,
//     format 19 takes its place.
//   - Format 17 is written while any Node.Demotion is not zero, which needs level Demotions.
//   - Format 16 is written while there are RetiredMirrors, which needs level Interoperability.
//   - Format 15 is written once a ClaimBucket was applied, which needs level Safeguards.
//   - Format 14 is written while a topic is Tiered or Purging, which needs level Tiering.
//   - Format 13 is written from Quotas on, 12 from Mirrors, 11 from QueueKeys, 10 from Queues, 9 from
//     Operations and 8 from KafkaParity.
//   - Format 7, from Access on, ends with security and lacks a topic's two flags.
//   - Format 6, from NodeLevels on, has no security.
//   - Formats 3 to 5 are written below that level, and the first release reads them. They have no
//     levels, node numbers or listeners. Format 4 lacks fresh, and is written if that is 0 everywhere.
//     Format 3 also lacks the epoch, and is written if that is 0 too. So a broker that reads only
//     format 3 is locked out only by a recovered catalog or while a replica is being added.
//   - Formats 1 and 2 are only read. Format 2 has no recoveries. In format 1 an assignment ends with
//     replicas and the snapshot with doomed; its only node is the catalog's founder.
const (
	snapshotFormatCopies     = 20
	snapshotFormatNames      = 19
	snapshotFormatDeleted    = 18
	snapshotFormatDemotions  = 17
	snapshotFormatRetired    = 16
	snapshotFormatOwnership  = 15
	snapshotFormatTiering    = 14
	snapshotFormatQuotas     = 13
	snapshotFormatMirrors    = 12
	snapshotFormatQueueKeys  = 11
	snapshotFormatQueues     = 10
	snapshotFormatOperations = 9
	snapshotFormatParity     = 8
	snapshotFormatAccess     = 7
	snapshotFormatLevel      = 6
	snapshotFormatFresh      = 5
	snapshotFormatEpoch      = 4
	snapshotFormat           = 3
	snapshotFormatSettled    = 2
	snapshotFormatOld        = 1
)

// Snapshot encodes the state for StateMachine.Restore.
func (s *State) Snapshot() []byte { return s.encode() }

// format returns the oldest snapshot format that can represent the state.
func (s *State) format() byte {
	switch {
	case s.Level >= SafeDefaults && (s.Security.hasCopies() || s.hasRetentionFloor() || s.hasKeyIndexChanges() || len(s.queueIndex.awaited) > 0):
		return snapshotFormatCopies
	case s.Level >= Undo && (s.keepsDeleted || s.Undeletions > 0 || s.Deleted.Len() > 0):
		if s.Level >= SafeDeletion {
			return snapshotFormatNames
		}
		return snapshotFormatDeleted
	case s.Level >= Demotions && s.hasDemotions():
		return snapshotFormatDemotions
	case s.Level >= Interoperability && len(s.RetiredMirrors) > 0:
		return snapshotFormatRetired
	case s.Level >= Safeguards && s.Ownership.Revision > 0:
		return snapshotFormatOwnership
	case s.Level >= Tiering && s.usesBucket():
		return snapshotFormatTiering
	case s.Level >= Quotas:
		return snapshotFormatQuotas
	case s.Level >= Mirrors:
		return snapshotFormatMirrors
	case s.Level >= QueueKeys:
		return snapshotFormatQueueKeys
	case s.Level >= Queues:
		return snapshotFormatQueues
	case s.Level >= Operations:
		return snapshotFormatOperations
	case s.Level >= KafkaParity:
		return snapshotFormatParity
	case s.Level >= Access:
		return snapshotFormatAccess
	case s.Level >= NodeLevels:
		return snapshotFormatLevel
	}
	for t := range s.Topics.Values() {
		if slices.ContainsFunc(t.Partitions, func(a Assignment) bool { return a.Fresh != 0 }) {
			return snapshotFormatFresh
		}
	}
	if s.Epoch != 0 {
		return snapshotFormatEpoch
	}
	return snapshotFormat
}

func (s *State) encode() []byte {
	format := s.format()
	b := []byte{format}
	b = binary.AppendVarint(b, int64(s.Version))
	b = binary.LittleEndian.AppendUint64(b, uint64(s.Cluster))
	if format >= snapshotFormatEpoch {
		b = binary.LittleEndian.AppendUint64(b, uint64(s.Epoch))
	}
	if format >= snapshotFormatLevel {
		b = binary.AppendUvarint(b, uint64(s.Level))
	}
	b = binary.AppendUvarint(b, uint64(s.NextTopic))
	b = binary.AppendUvarint(b, uint64(s.NextReplica))
	b = binary.AppendVarint(b, int64(s.NextProducer))
	b = binary.AppendUvarint(b, uint64(s.Topics.Len()))
	for t := range s.Topics.Values() {
		b = t.encode(b, format)
	}
	b = binary.AppendUvarint(b, uint64(len(s.Doomed)))
	for _, d := range s.Doomed {
		b = appendPlaced(appendPartition(b, d.Partition), d.Placed)
	}
	b = binary.AppendUvarint(b, uint64(len(s.Nodes)))
	for _, n := range s.NodeIDs() {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
		b = appendString(append(b, byte(s.Nodes[n].State)), s.Nodes[n].Rack)
		if format >= snapshotFormatLevel {
			b = binary.AppendUvarint(b, uint64(s.Nodes[n].Level))
			b = s.Nodes[n].Kafka.encode(binary.AppendUvarint(b, uint64(s.Nodes[n].Number)))
		}
	}
	if format >= snapshotFormatLevel {
		b = binary.AppendUvarint(b, uint64(s.NextNumber))
	}
	return s.encodeSections(b, format)
}

// encodeSections appends the sections that later formats have added after the nodes.
func (s *State) encodeSections(b []byte, format byte) []byte {
	if format >= snapshotFormatAccess {
		b = s.Security.encode(b)
	}
	if format >= snapshotFormatParity {
		b = s.Kafka.encode(s.encodeSettings(b))
	}
	if format >= snapshotFormatOperations {
		b = s.Security.encodeRevoked(b)
	}
	if format >= snapshotFormatQueues {
		b = s.encodeQueues(b)
	}
	if format >= snapshotFormatQueueKeys {
		b = s.encodeDeadLetterUsers(b)
	}
	if format >= snapshotFormatQuotas {
		b = s.Security.encodeQuotas(b)
	}
	if format >= snapshotFormatTiering {
		b = s.encodeTiering(b)
	}
	if format >= snapshotFormatOwnership {
		b = appendOwnership(b, s.Ownership)
	}
	if format >= snapshotFormatRetired {
		b = s.encodeRetired(b)
	}
	if format >= snapshotFormatDemotions {
		b = s.encodeDemotions(b)
	}
	if format >= snapshotFormatDeleted {
		b = s.encodeDeleted(b, format)
	}
	if format >= snapshotFormatNames {
		b = s.encodeNames(b)
	}
	if format >= snapshotFormatCopies {
		b = s.encodeAwaited(s.Security.encodeCopies(b))
	}
	return b
}

func (t *Topic) encode(b []byte, format byte) []byte {
	b = binary.AppendUvarint(b, uint64(t.ID))
	b = appendString(b, string(t.Name))
	b = binary.AppendVarint(b, int64(t.Created))
	if format >= snapshotFormatLevel {
		b = binary.AppendUvarint(b, uint64(t.Level))
	}
	if format >= snapshotFormatParity {
		b = appendBool(appendBool(b, t.InheritsRetention), t.LegacyPolicy)
	}
	if format >= snapshotFormatOperations {
		b = t.Restore.encode(b, format)
	}
	if format >= snapshotFormatCopies {
		b = binary.AppendUvarint(binary.AppendVarint(b, t.RetentionFloor), t.KeyIndexChanges)
	}
	b = appendSettings(b, t.Settings)
	b = binary.AppendUvarint(b, uint64(len(t.Partitions)))
	for _, a := range t.Partitions {
		for _, all := range [][]partitions.Placed{a.Founders, a.Replicas, a.Leaving} {
			b = appendPlacement(b, all)
		}
		b = binary.AppendVarint(appendReplicas(b, a.Ruined), int64(a.Version))
		b = binary.AppendVarint(b, int64(a.Settled))
		b = binary.AppendUvarint(b, uint64(len(a.Recoveries)))
		for _, r := range a.Recoveries {
			b = r.encode(b)
		}
		if format >= snapshotFormatFresh {
			b = binary.AppendUvarint(b, uint64(a.Fresh))
		}
		if format >= snapshotFormatParity {
			b = appendBool(b, a.Pinned)
		}
	}
	return b
}

func (r Recovery) encode(b []byte) []byte {
	b = appendPlaced(binary.AppendVarint(b, int64(r.At)), r.Survivor)
	b = appendPlacement(binary.AppendUvarint(b, uint64(r.Heir)), r.GivenUp)
	return binary.AppendVarint(b, int64(r.Version))
}

func appendPlacement(b []byte, all []partitions.Placed) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, p := range all {
		b = appendPlaced(b, p)
	}
	return b
}

func appendPlaced(b []byte, p partitions.Placed) []byte {
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, uint64(p.Replica)), uint64(p.Node))
}

// newestFormat returns the newest format that a release with feature levels up to maxLevel can
// read.
func newestFormat(maxLevel id.Level) byte {
	switch {
	case maxLevel < NodeLevels:
		return snapshotFormatFresh
	case maxLevel >= SafeDefaults:
		return snapshotFormatCopies
	case maxLevel >= SafeDeletion:
		return snapshotFormatNames
	case maxLevel >= Undo:
		return snapshotFormatDeleted
	case maxLevel >= Demotions:
		return snapshotFormatDemotions
	case maxLevel >= Interoperability:
		return snapshotFormatRetired
	case maxLevel >= Safeguards:
		return snapshotFormatOwnership
	case maxLevel >= Tiering:
		return snapshotFormatTiering
	}
	return (&State{Level: maxLevel}).format()
}

// decodeState decodes a snapshot as a release would that supports feature levels up to maxLevel.
func decodeState(b []byte, maxLevel id.Level) (*State, error) {
	r := &reader{rest: b}
	format, newest := r.byte(), newestFormat(maxLevel)
	switch {
	case !r.bad && format > newest:
		return nil, fmt.Errorf("unsupported snapshot format %d: this broker reads formats up to %d: %w",
			format, newest, partitions.ErrNewer)
	case !r.bad && format < snapshotFormatOld:
		return nil, fmt.Errorf("unsupported snapshot format %d: %w", format, ErrInvalidSnapshot)
	}
	s := empty()
	s.Version = id.Offset(r.varint())
	s.Cluster = id.Cluster(r.fixed())
	if format >= snapshotFormatEpoch {
		s.Epoch = id.Epoch(r.fixed())
	}
	if format >= snapshotFormatLevel {
		s.Level = r.level()
		if s.Level > maxLevel {
			return nil, errLevelTooHigh(s.Level, maxLevel)
		}
	}
	s.NextTopic = id.TopicID(r.uvarint())
	s.NextReplica = id.Replica(r.uvarint())
	s.NextProducer = id.Producer(r.varint())
	var last id.TopicID
	for range r.count(5) {
		t := decodeTopic(r, format)
		if t.ID <= last || s.ByName.At(t.Name) != 0 || t.Level > s.Level {
			r.fail()
		}
		last = t.ID
		t.Compactable = s.compactable(t)
		s.add(t)
	}
	s.Doomed = list(r, 11, func() Doomed {
		return Doomed{Partition: r.partition(), Placed: decodePlaced(r)}
	})
	for i := 1; i < len(s.Doomed); i++ {
		if s.Doomed[i].Replica <= s.Doomed[i-1].Replica {
			r.fail()
		}
	}
	decodeNodes(r, s, format)
	decodeSections(r, s, format)
	if format > snapshotFormatSettled && s.format() != format { // a state has only one encoding: the oldest possible format
		r.fail()
	}
	if r.bad || len(r.rest) != 0 {
		return nil, fmt.Errorf("cannot decode snapshot of %d bytes: %w", len(b), ErrInvalidSnapshot)
	}
	return s, nil
}

// decodeSections reads the sections that later formats have added after the nodes.
func decodeSections(r *reader, s *State, format byte) {
	if format >= snapshotFormatAccess {
		s.Security = decodeSecurity(r)
	}
	if format >= snapshotFormatParity {
		s.decodeSettings(r)
		s.Kafka = decodeKafkaState(r, s.Nodes)
	}
	if format >= snapshotFormatOperations {
		s.Security.decodeRevoked(r)
	}
	if format >= snapshotFormatQueues {
		s.decodeQueues(r)
	}
	if format >= snapshotFormatQueueKeys {
		s.decodeDeadLetterUsers(r)
	}
	if format >= snapshotFormatQuotas {
		s.Security.decodeQuotas(r)
	}
	if format >= snapshotFormatTiering {
		s.decodeTiering(r)
	}
	if format >= snapshotFormatOwnership {
		s.Ownership = r.ownership()
	}
	if format >= snapshotFormatRetired {
		s.decodeRetired(r)
	}
	if format >= snapshotFormatDemotions {
		s.decodeDemotions(r)
	}
	if format >= snapshotFormatDeleted {
		s.decodeDeleted(r, format)
	}
	if format >= snapshotFormatNames {
		s.decodeNames(r)
	}
	if format >= snapshotFormatCopies {
		s.Security.decodeCopies(r)
		s.decodeAwaited(r)
	}
}

func decodeTopic(r *reader, format byte) *Topic {
	t := &Topic{ID: id.TopicID(r.uvarint()), Name: id.Topic(r.string()), Created: id.Timestamp(r.varint())}
	if format >= snapshotFormatLevel {
		t.Level = r.level()
	}
	if format >= snapshotFormatParity {
		t.InheritsRetention, t.LegacyPolicy = r.bool(), r.bool()
	}
	if format >= snapshotFormatOperations {
		t.Restore = r.restoreState(format)
	}
	if format >= snapshotFormatCopies {
		if t.RetentionFloor = r.varint(); t.RetentionFloor < 0 {
			r.fail()
		}
		t.KeyIndexChanges = r.uvarint()
	}
	t.Settings = r.settings()
	if format < snapshotFormatParity {
		t.LegacyPolicy = hasSentinel(t.Settings)
	}
	t.Partitions = list(r, 2, func() Assignment {
		a := Assignment{Founders: decodePlacement(r), Replicas: decodePlacement(r)}
		if format != snapshotFormatOld {
			a.Leaving, a.Ruined = decodePlacement(r), r.replicas()
			a.Version, a.Settled = id.Offset(r.varint()), id.Offset(r.varint())
		}
		if format >= snapshotFormat {
			a.Recoveries = list(r, recoveryBytes, func() Recovery { return decodeRecovery(r) })
		}
		if format >= snapshotFormatFresh {
			a.Fresh = id.Replica(r.uvarint())
		}
		if format >= snapshotFormatParity {
			a.Pinned = r.bool()
		}
		return a
	})
	return t
}

func decodeNodes(r *reader, s *State, format byte) {
	if format == snapshotFormatOld {
		if a, ok := s.Assignment(Partition()); ok && len(a.Founders) > 0 {
			s.Nodes[a.Founders[0].Node] = &Node{State: Active}
		}
		return
	}
	var last id.Node
	numbered := map[int32]bool{}
	highest := int32(-1)
	for range r.count(10) {
		n := id.Node(r.fixed())
		node := &Node{State: NodeState(r.byte()), Rack: r.string()}
		if format >= snapshotFormatLevel {
			node.Level, node.Number, node.Kafka = r.level(), int32(r.within(int64(r.uvarint()), MostNumber)), r.listener()
			if numbered[node.Number] {
				r.fail()
			}
			numbered[node.Number] = true
			highest = max(highest, node.Number)
		}
		if n <= last || node.State < Active || node.State > Gone || format >= snapshotFormatLevel && node.State != Gone && node.Level < s.Level {
			r.fail()
		}
		last = n
		s.Nodes[n] = node
	}
	if format >= snapshotFormatLevel {
		s.NextNumber = int32(r.within(int64(r.uvarint()), MostNumber+1))
		if s.NextNumber <= highest {
			r.fail()
		}
	}
}

// recoveryBytes is the minimum size of an encoded Recovery.
const recoveryBytes = 1 + 9 + 1 + 1 + 1

func decodeRecovery(r *reader) Recovery {
	return Recovery{
		At: id.Timestamp(r.varint()), Survivor: decodePlaced(r), Heir: id.Replica(r.uvarint()), GivenUp: decodePlacement(r),
		Version: id.Offset(r.varint()),
	}
}

func decodePlacement(r *reader) []partitions.Placed {
	return list(r, 9, func() partitions.Placed { return decodePlaced(r) })
}

func decodePlaced(r *reader) partitions.Placed {
	return partitions.Placed{Replica: id.Replica(r.uvarint()), Node: id.Node(r.fixed())}
}
