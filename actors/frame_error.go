package actors

import (
	"encoding/binary"
	"errors"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

// An error is encoded as the numbers of the sentinels that it wraps, its details and its text:
//
//	+-----------------+-------------------------------------------------------------------------+
//	| n u8; 0: none   | n × number u8, ascending | leader, term, offset, start, end u64 | text  |   text: length u32, bytes
//	+-----------------+-------------------------------------------------------------------------+
//
// leader and term come from a NotLeaderError, and the next three from a RangeError. They are 0 for
// other errors.
//
// errorTextBytes limits the text, which is only for display.
const errorTextBytes = 1 << 10

// sentinels numbers the errors that a response can carry. The indexes are part of the wire format:
// never change one. A broker that does not know a number cannot decode the response at all, so a new
// one must wait for a feature level.
var sentinels = [...]error{
	1:   partitions.ErrOutcomeUnknown,
	2:   partitions.ErrNotLeader,
	3:   partitions.ErrNotReady,
	4:   partitions.ErrThrottled,
	5:   partitions.ErrDamaged,
	6:   partitions.ErrOffsetOutOfRange,
	7:   partitions.ErrOffsetMismatch,
	8:   partitions.ErrDuplicate,
	9:   partitions.ErrOutOfOrderSequence,
	10:  partitions.ErrUnknownProducer,
	11:  partitions.ErrFencedProducer,
	12:  partitions.ErrInvalidBatch,
	13:  partitions.ErrBatchTooLarge,
	14:  partitions.ErrUnavailable,
	15:  partitions.ErrDiskFull,
	16:  partitions.ErrUnknownTopic,
	17:  partitions.ErrTopicRecreated,
	18:  partitions.ErrMisplaced,
	19:  partitions.ErrNewer,
	20:  partitions.ErrMalformed,
	21:  partitions.ErrPoisoned,
	22:  partitions.ErrClosed,
	23:  catalog.ErrTopicExists,
	24:  catalog.ErrInvalidName,
	25:  catalog.ErrInvalidSetting,
	26:  catalog.ErrInvalidPartitions,
	27:  catalog.ErrTooMany,
	28:  catalog.ErrBootstrapped,
	29:  catalog.ErrInvalidCommand,
	30:  catalog.ErrInvalidSnapshot,
	31:  batch.ErrMalformed,
	32:  batch.ErrChecksum,
	33:  batch.ErrCodec,
	34:  batch.ErrTooLarge,
	35:  partitions.ErrStaleLeader,
	36:  catalog.ErrTooFewNodes,
	37:  catalog.ErrInvalidAssignment,
	38:  catalog.ErrAssignmentChanged,
	39:  catalog.ErrMoveUnderWay,
	40:  catalog.ErrUnknownNode,
	41:  catalog.ErrNodeInUse,
	42:  partitions.ErrNotRecoverable,
	43:  catalog.ErrLevel,
	44:  groups.ErrInvalidGroup,
	45:  groups.ErrUnknownGroup,
	46:  groups.ErrGroupInUse,
	47:  groups.ErrGroupFull,
	48:  groups.ErrOtherProtocol,
	49:  groups.ErrUnknownMember,
	50:  groups.ErrMemberNamed,
	51:  groups.ErrFencedInstance,
	52:  groups.ErrInstanceInUse,
	53:  groups.ErrStaleEpoch,
	54:  groups.ErrFencedMember,
	55:  groups.ErrRebalancing,
	56:  groups.ErrInvalidSession,
	57:  groups.ErrInvalidRequest,
	58:  groups.ErrMetadataTooLong,
	59:  groups.ErrSubscribed,
	60:  groups.ErrTooManyGroups,
	61:  groups.ErrHeartbeatDue,
	62:  catalog.ErrUnknownUser,
	63:  catalog.ErrInvalidUser,
	64:  catalog.ErrInvalidCredential,
	65:  catalog.ErrInvalidRule,
	66:  catalog.ErrTooManyUsers,
	67:  catalog.ErrTooManyRules,
	68:  catalog.ErrInvalidRevocation,
	69:  catalog.ErrTooManyRevocations,
	70:  partitions.ErrNotCompacted,
	71:  partitions.ErrTransactionState,
	72:  partitions.ErrTransactionBusy,
	73:  partitions.ErrProducerMismatch,
	74:  partitions.ErrTooManyTransactions,
	75:  transactions.ErrInvalidID,
	76:  transactions.ErrUnknownID,
	77:  transactions.ErrInvalidTimeout,
	78:  groups.ErrUnstableOffsets,
	79:  queues.ErrUnknown,
	80:  queues.ErrNotStarted,
	81:  queues.ErrInvalid,
	82:  queues.ErrLockLost,
	83:  queues.ErrFinished,
	84:  queues.ErrInUse,
	85:  queues.ErrLimit,
	86:  schemas.ErrInvalid,
	87:  schemas.ErrSubjectNotFound,
	88:  schemas.ErrVersionNotFound,
	89:  schemas.ErrSchemaNotFound,
	90:  schemas.ErrSoftDeleted,
	91:  schemas.ErrNotSoftDeleted,
	92:  schemas.ErrReferenced,
	93:  schemas.ErrReference,
	94:  schemas.ErrStale,
	95:  schemas.ErrMode,
	96:  schemas.ErrConflict,
	97:  schemas.ErrTooLarge,
	98:  schemas.ErrFull,
	99:  catalog.ErrInvalidQuota,
	100: catalog.ErrTooManyQuotas,
	101: partitions.ErrObjectStore,
	102: catalog.ErrNewReaders,
	103: catalog.ErrProtected,
	104: catalog.ErrDeletionDisabled,
}

// relayed is an error that came from another broker.
type relayed struct {
	text   string
	causes []error
}

// Error returns the original text.
func (e *relayed) Error() string { return e.text }

// Unwrap returns the errors that the original wrapped.
func (e *relayed) Unwrap() []error { return e.causes }

// appendError encodes an error, which may be nil. One that wraps no sentinel is sent as ErrOutcomeUnknown.
func appendError(b []byte, err error) []byte {
	if err == nil {
		return append(b, 0)
	}
	at := len(b)
	b = append(b, 0)
	for number, sentinel := range sentinels {
		if sentinel != nil && errors.Is(err, sentinel) {
			b = append(b, byte(number))
		}
	}
	if len(b) == at+1 {
		b = append(b, 1)
	}
	b[at] = byte(len(b) - at - 1)
	var leader *partitions.NotLeaderError
	if !errors.As(err, &leader) {
		leader = &partitions.NotLeaderError{}
	}
	var bounds *partitions.RangeError
	if !errors.As(err, &bounds) {
		bounds = &partitions.RangeError{}
	}
	for _, v := range [...]uint64{
		uint64(leader.Leader), uint64(leader.Term), uint64(bounds.Asked), uint64(bounds.LogStart), uint64(bounds.LogEnd),
	} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	text := err.Error()
	return appendBytes(b, text[:min(len(text), errorTextBytes)])
}

// error reads what appendError wrote.
func (r *frameReader) error() error {
	numbers := r.take(int(r.u8()))
	if len(numbers) == 0 {
		return nil
	}
	leader := &partitions.NotLeaderError{Leader: id.Node(r.u64()), Term: id.Term(r.u64())}
	bounds := &partitions.RangeError{Asked: id.Offset(r.u64()), LogStart: id.Offset(r.u64()), LogEnd: id.Offset(r.u64())}
	e := &relayed{text: string(r.bytes())}
	for i, n := range numbers {
		if int(n) >= len(sentinels) || n == 0 || i > 0 && n <= numbers[i-1] || len(e.text) > errorTextBytes {
			r.short = true
			return nil
		}
		switch cause := sentinels[n]; cause {
		case partitions.ErrNotLeader:
			e.causes = append(e.causes, leader)
			leader = &partitions.NotLeaderError{}
		case partitions.ErrOffsetOutOfRange, partitions.ErrOffsetMismatch:
			r.short = r.short || bounds.Err != nil // a RangeError wraps only one of them
			bounds.Err = cause
			e.causes = append(e.causes, bounds)
		default:
			e.causes = append(e.causes, cause)
		}
	}
	if leader.Leader|id.Node(leader.Term) != 0 || bounds.Err == nil && bounds.Asked|bounds.LogStart|bounds.LogEnd != 0 {
		r.short = true
		return nil
	}
	return e
}

func appendBytes[T ~string | ~[]byte](b []byte, more T) []byte {
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(more))), more...)
}
