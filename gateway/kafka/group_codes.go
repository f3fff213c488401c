package kafka

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/groups"
)

// Kafka's error codes for groups.
const (
	codeMetadataTooLong    int16 = 12
	codeNotCoordinator     int16 = 16
	codeIllegalGeneration  int16 = 22
	codeOtherGroupProtocol int16 = 23
	codeInvalidGroup       int16 = 24
	codeUnknownMember      int16 = 25
	codeInvalidSession     int16 = 26
	codeRebalancing        int16 = 27
	codeCommitTooLarge     int16 = 28
	codeGroupInUse         int16 = 68
	codeUnknownGroup       int16 = 69
	codeMemberIDRequired   int16 = 79
	codeGroupFull          int16 = 81
	codeFencedInstance     int16 = 82
	codeSubscribed         int16 = 86
)

// groupCodes maps the errors of package groups to Kafka's codes. The first match decides.
var groupCodes = []struct {
	sentinel error
	code     int16
}{
	{groups.ErrInvalidGroup, codeInvalidGroup},
	{groups.ErrUnknownGroup, codeUnknownGroup},
	{groups.ErrGroupInUse, codeGroupInUse},
	{groups.ErrGroupFull, codeGroupFull},
	{groups.ErrOtherProtocol, codeOtherGroupProtocol},
	{groups.ErrUnknownMember, codeUnknownMember},
	{groups.ErrMemberNamed, codeMemberIDRequired},
	{groups.ErrFencedInstance, codeFencedInstance},
	{groups.ErrInstanceInUse, codeFencedInstance},
	{groups.ErrHeartbeatDue, codeStaleMember},
	{groups.ErrStaleEpoch, codeIllegalGeneration},
	{groups.ErrFencedMember, codeUnknownMember}, // the classic protocol has no code for fenced members
	{groups.ErrRebalancing, codeRebalancing},
	{groups.ErrInvalidSession, codeInvalidSession},
	{groups.ErrInvalidRequest, codeInvalidRequest},
	{groups.ErrMetadataTooLong, codeMetadataTooLong},
	{groups.ErrSubscribed, codeSubscribed},
	{groups.ErrTooManyGroups, codePolicyViolation},
}

// ownGroupCode returns the code of an error of package groups. ok is false for other errors.
func ownGroupCode(err error) (code int16, ok bool) {
	for _, row := range groupCodes {
		if errors.Is(err, row.sentinel) {
			return row.code, true
		}
	}
	return codeNone, false
}

// groupCode is code for group requests. Retriable errors become one of the two codes that make
// every client rediscover the coordinator, whatever the request. The Java consumer treats similar
// codes as fatal, such as COORDINATOR_LOAD_IN_PROGRESS in response to SyncGroup.
func (c *call) groupCode(err error) int16 {
	if err == nil {
		return codeNone
	}
	if code, ok := ownGroupCode(err); ok {
		return code
	}
	if kafkaCode := c.code(err); errors.Is(err, access.ErrNotAuthorized) {
		return kafkaCode
	}
	switch code, _ := exchange.CodeOf(err); code {
	case protocol.CodeNotLeader, protocol.CodeStaleLeader:
		return codeNotCoordinator
	case protocol.CodeInternal:
		return codeUnknownServerError
	}
	return codeCoordinatorNotAvailable
}

// memberCode is groupCode for a member's requests: if the group does not exist, the member is
// unknown.
func (c *call) memberCode(err error) int16 {
	if errors.Is(err, groups.ErrUnknownGroup) {
		return codeUnknownMember
	}
	return c.groupCode(err)
}

// partitionCode is memberCode for one partition of several.
func (c *call) partitionCode(err error) int16 {
	if errors.Is(err, partitions.ErrUnknownTopic) || errors.Is(err, partitions.ErrTopicRecreated) {
		c.code(err)
		return codeUnknownTopic
	}
	return c.memberCode(err)
}
