package groups

import (
	"errors"

	"troupe/partitions"
)

// Errors for a rejected request, which had no effect unless noted. Requests can also fail with the
// leadership and write errors of package partitions.
var (
	ErrInvalidGroup   = errors.New("groups: invalid group name")
	ErrUnknownGroup   = errors.New("groups: unknown group")
	ErrGroupInUse     = errors.New("groups: the group has members")
	ErrGroupFull      = errors.New("groups: the group has reached its size limit")
	ErrOtherProtocol  = errors.New("groups: the group's members use a different protocol")
	ErrUnknownMember  = errors.New("groups: unknown member")
	ErrMemberNamed    = errors.New("groups: rejoin with the member id in this response")
	ErrFencedInstance = errors.New("groups: another member has taken over this instance id")
	ErrInstanceInUse  = errors.New("groups: another member is using this instance id")
	ErrStaleEpoch     = errors.New("groups: the member's epoch differs from the group's epoch")
	// accompanies ErrStaleEpoch in heartbeat groups
	ErrHeartbeatDue    = errors.New("groups: the next heartbeat returns the current epoch")
	ErrFencedMember    = errors.New("groups: the member was removed from the group; give up all partitions and rejoin")
	ErrRebalancing     = errors.New("groups: the group is rebalancing: join again")
	ErrInvalidSession  = errors.New("groups: session timeout out of bounds")
	ErrInvalidRequest  = errors.New("groups: invalid request")
	ErrMetadataTooLong = errors.New("groups: commit metadata too long")
	ErrSubscribed      = errors.New("groups: members are subscribed to the topic")
	ErrTooManyGroups   = errors.New("groups: too many groups")
	ErrUnstableOffsets = errors.New("groups: an open transaction has offsets for the group")
)

// errorCodes numbers the errors, for responses that carry several. Numbers are never reused.
var errorCodes = []error{
	0: nil, 1: ErrInvalidGroup, 2: ErrUnknownGroup, 3: ErrGroupInUse, 4: ErrGroupFull, 5: ErrOtherProtocol, 6: ErrUnknownMember, 7: ErrMemberNamed,
	8: ErrFencedInstance, 9: ErrInstanceInUse, 10: ErrStaleEpoch, 11: ErrFencedMember, 12: ErrRebalancing, 13: ErrInvalidSession,
	14: ErrInvalidRequest, 15: ErrMetadataTooLong, 16: ErrSubscribed, 17: ErrTooManyGroups, 18: partitions.ErrUnknownTopic,
}

// errorCode returns an error's index in errorCodes. An unlisted error maps to ErrInvalidRequest,
// never to nil.
func errorCode(err error) uint8 {
	if err == nil {
		return 0
	}
	for number, known := range errorCodes {
		if known != nil && errors.Is(err, known) {
			return uint8(number)
		}
	}
	return errorCode(ErrInvalidRequest)
}
