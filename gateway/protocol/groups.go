package protocol

import "troupe/partitions/id"

// The messages of consumer groups.

// GroupPartitions lists partitions of one topic.
type GroupPartitions struct {
	Topic      string
	TopicID    id.TopicID // in a request, 0 matches any topic id
	Partitions []int32
}

func (p *GroupPartitions) layout() []field {
	return []field{textField("topic", &p.Topic).required(), topicIDField(&p.TopicID), numbersField("partitions", &p.Partitions)}
}

// GroupHeartbeatRequest tells that a member of a group lives, what it wants and what it reads. The first one, with epoch 0, joins.
type GroupHeartbeatRequest struct {
	Group           string
	Member          string // drawn by the client
	Instance        string // a name that outlives restarts; "" for none
	Epoch           int32
	SessionMillis   int32 // how long the member may be silent; 0: the broker's default
	RebalanceMillis int32 // how long it may take to give partitions up; 0: the broker's default
	Topics          []string
	Pattern         string // topics whose whole name matches this expression, too
	Assignor        string
	Reads           []GroupPartitions
	WaitMillis      int32 // how long the answer may wait for news
}

// GroupHeartbeatResponse tells a member what it is to read.
type GroupHeartbeatResponse struct {
	Member          string
	Epoch           int32
	HeartbeatMillis int32
	Partitions      []GroupPartitions
}

// LeaveGroupRequest takes members out of a group.
type LeaveGroupRequest struct {
	Group   string
	Members []LeavingMember
}

// LeavingMember identifies a member to remove from a group, by member id, instance id or both.
type LeavingMember struct {
	Member   string
	Instance string
}

// LeaveGroupResponse answers in the order of the request.
type LeaveGroupResponse struct{ Members []LeftMember }

// LeftMember is the result of removing one member. Err is nil if the member was removed.
type LeftMember struct {
	Member   string
	Instance string
	Err      *Error
}

// CommitOffsetsRequest remembers how far a group has come. Without a member, and with epoch -1, the group must have none.
type CommitOffsetsRequest struct {
	Group    string
	Member   string
	Instance string
	Epoch    int32
	Offsets  []OffsetCommit
	// TransactionalID, if set, adds the offsets to the transaction of Producer and ProducerEpoch. They
	// take effect when it commits.
	TransactionalID string
	Producer        id.Producer
	ProducerEpoch   int16
}

// OffsetCommit is how far a group has come in a partition, as it says.
type OffsetCommit struct {
	Topic     string
	TopicID   id.TopicID // 0: whichever the name means
	Partition int32
	Offset    id.Offset // of the next record to read
	Metadata  string    // the group's own
}

// GroupOffset is a group's committed offset for one partition.
type GroupOffset struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Err       *Error
	Offset    id.Offset // next record to read, or NoOffset if none is committed
	Metadata  string
	Time      id.Timestamp // time of the commit, or NoTimestamp
}

// CommitOffsetsResponse answers in the order of the request.
type CommitOffsetsResponse struct{ Offsets []GroupOffset }

// GroupOffsetsRequest asks how far a group has come; in no partitions: in all.
type GroupOffsetsRequest struct {
	Group      string
	Partitions []GroupPartitions
	// IgnorePending returns the committed offsets without waiting for transactions that have pending
	// ones. A consumer must not set it: it could repeat work that is about to be committed.
	IgnorePending bool
}

// GroupOffsetsResponse lists the partitions asked for, in that order, or all in which something was committed.
type GroupOffsetsResponse struct{ Offsets []GroupOffset }

// DescribeGroupRequest asks for all that is known of a group.
type DescribeGroupRequest struct{ Group string }

// DescribeGroupResponse describes a consumer group and its members.
type DescribeGroupResponse struct {
	Kind     string // "classic", "heartbeat", "offsets only"
	State    string // "empty", "joining", "assigning", "stable"
	Epoch    int32
	Protocol string // assignment strategy
	Members  []GroupMember
}

// GroupMember describes a member of a consumer group.
type GroupMember struct {
	Member     string
	Instance   string
	Client     string
	Host       string
	Epoch      int32
	Topics     []string // subscribed topics
	Pattern    string
	Partitions []GroupPartitions // assigned partitions
}

// ListGroupsRequest asks for all groups.
type ListGroupsRequest struct{}

// ListGroupsResponse lists them by name.
type ListGroupsResponse struct{ Groups []ListedGroup }

// ListedGroup summarizes a consumer group. Kind and State are as in DescribeGroupResponse.
type ListedGroup struct {
	Group   string
	Kind    string
	State   string
	Members int32
}

// DeleteGroupRequest ends a group that has no members, with all its offsets.
type DeleteGroupRequest struct{ Group string }

// DeleteGroupResponse says that it is done.
type DeleteGroupResponse struct{}

// DeleteGroupOffsetsRequest forgets how far a group has come in some partitions.
type DeleteGroupOffsetsRequest struct {
	Group      string
	Partitions []GroupPartitions
}

// DeleteGroupOffsetsResponse lists each partition asked for.
type DeleteGroupOffsetsResponse struct{ Offsets []GroupOffset }
