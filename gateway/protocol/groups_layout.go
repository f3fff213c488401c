package protocol

// This file has the layouts of the consumer group messages.

func (m *LeavingMember) layout() []field {
	return []field{textField("member", &m.Member), textField("instance", &m.Instance)}
}

func (m *LeftMember) layout() []field {
	return []field{textField("member", &m.Member), textField("instance", &m.Instance), errorField(&m.Err)}
}

func (o *OffsetCommit) layout() []field {
	return []field{
		textField("topic", &o.Topic).required(), topicIDField(&o.TopicID), intField("partition", &o.Partition, 0).required(),
		intField("offset", &o.Offset, 0).required(), textField("metadata", &o.Metadata),
	}
}

func (o *GroupOffset) layout() []field {
	return []field{
		textField("topic", &o.Topic), topicIDField(&o.TopicID), intField("partition", &o.Partition, 0), errorField(&o.Err),
		offsetField("offset", &o.Offset), textField("metadata", &o.Metadata), timeField("time", &o.Time),
		boolField("deleted", &o.Deleted),
	}
}

func (m *GroupMember) layout() []field {
	return []field{
		textField("member", &m.Member), textField("instance", &m.Instance), textField("client", &m.Client), textField("host", &m.Host),
		intField("epoch", &m.Epoch, 0), textsField("topics", &m.Topics, maxResponseItems), textField("pattern", &m.Pattern),
		listField("partitions", &m.Partitions, maxResponseItems), optionalField("streams", &m.Streams),
		omitZero(boolField("stopped", &m.Stopped), &m.Stopped),
	}
}

func (g *ListedGroup) layout() []field {
	return []field{textField("group", &g.Group), textField("kind", &g.Kind), textField("state", &g.State), intField("members", &g.Members, 0)}
}

// API returns APIGroupHeartbeat.
func (*GroupHeartbeatRequest) API() API { return APIGroupHeartbeat }

func (m *GroupHeartbeatRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
		textField("member", &m.Member).required(),
		textField("instance", &m.Instance),
		intField("epoch", &m.Epoch, 0),
		intField("session_ms", &m.SessionMillis, 0),
		intField("rebalance_ms", &m.RebalanceMillis, 0),
		textsField("topics", &m.Topics, MaxTopics),
		textField("pattern", &m.Pattern),
		textField("assignor", &m.Assignor),
		listField("reads", &m.Reads, maxResponseItems),
		intField("wait_ms", &m.WaitMillis, 0),
	}
}

func (m *GroupHeartbeatRequest) encode(w *writer) { w.put(m.layout()) }
func (m *GroupHeartbeatRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIGroupHeartbeat.
func (*GroupHeartbeatResponse) API() API { return APIGroupHeartbeat }

func (m *GroupHeartbeatResponse) layout() []field {
	return []field{
		textField("member", &m.Member),
		intField("epoch", &m.Epoch, 0),
		intField("heartbeat_ms", &m.HeartbeatMillis, 0),
		listField("partitions", &m.Partitions, maxResponseItems),
	}
}

func (m *GroupHeartbeatResponse) encode(w *writer) { w.put(m.layout()) }
func (m *GroupHeartbeatResponse) decode(r *reader) { readStruct(r, m) }

// API returns APILeaveGroup.
func (*LeaveGroupRequest) API() API { return APILeaveGroup }

func (m *LeaveGroupRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
		listField("members", &m.Members, MaxPartitions).required(),
	}
}

func (m *LeaveGroupRequest) encode(w *writer) { w.put(m.layout()) }
func (m *LeaveGroupRequest) decode(r *reader) { readStruct(r, m) }

// API returns APILeaveGroup.
func (*LeaveGroupResponse) API() API { return APILeaveGroup }

func (m *LeaveGroupResponse) layout() []field {
	return []field{
		listField("members", &m.Members, maxResponseItems),
	}
}

func (m *LeaveGroupResponse) encode(w *writer) { w.put(m.layout()) }
func (m *LeaveGroupResponse) decode(r *reader) { readStruct(r, m) }

// API returns APICommitOffsets.
func (*CommitOffsetsRequest) API() API { return APICommitOffsets }

func (m *CommitOffsetsRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
		textField("member", &m.Member),
		textField("instance", &m.Instance),
		intField("epoch", &m.Epoch, -1),
		listField("offsets", &m.Offsets, MaxPartitions).required(),
		textField("transactional_id", &m.TransactionalID),
		intField("producer", &m.Producer, 0),
		epochField("producer_epoch", &m.ProducerEpoch, 0),
	}
}

func (m *CommitOffsetsRequest) setDefaults() { m.Epoch = -1 }

func (m *CommitOffsetsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CommitOffsetsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APICommitOffsets.
func (*CommitOffsetsResponse) API() API { return APICommitOffsets }

func (m *CommitOffsetsResponse) layout() []field {
	return []field{
		listField("offsets", &m.Offsets, maxResponseItems),
	}
}

func (m *CommitOffsetsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CommitOffsetsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIGroupOffsets.
func (*GroupOffsetsRequest) API() API { return APIGroupOffsets }

func (m *GroupOffsetsRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
		listField("partitions", &m.Partitions, MaxTopics),
		boolField("ignore_pending", &m.IgnorePending),
		boolField("starts", &m.Starts),
		omitZero(boolField("joined", &m.Joined), &m.Joined),
	}
}

func (m *GroupOffsetsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *GroupOffsetsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIGroupOffsets.
func (*GroupOffsetsResponse) API() API { return APIGroupOffsets }

func (m *GroupOffsetsResponse) layout() []field {
	return []field{
		listField("offsets", &m.Offsets, maxResponseItems),
	}
}

func (m *GroupOffsetsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *GroupOffsetsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIDescribeGroup.
func (*DescribeGroupRequest) API() API { return APIDescribeGroup }

func (m *DescribeGroupRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
	}
}

func (m *DescribeGroupRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeGroupRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDescribeGroup.
func (*DescribeGroupResponse) API() API { return APIDescribeGroup }

func (m *DescribeGroupResponse) layout() []field {
	return []field{
		textField("kind", &m.Kind),
		textField("state", &m.State),
		intField("epoch", &m.Epoch, 0),
		textField("protocol", &m.Protocol),
		listField("members", &m.Members, maxResponseItems),
		intField("idle_since", &m.IdleSince, 0),
		optionalField("streams", &m.Streams),
	}
}

func (m *DescribeGroupResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeGroupResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIListGroups.
func (*ListGroupsRequest) API() API { return APIListGroups }

func (*ListGroupsRequest) layout() []field {
	return nil
}

func (m *ListGroupsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListGroupsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIListGroups.
func (*ListGroupsResponse) API() API { return APIListGroups }

func (m *ListGroupsResponse) layout() []field {
	return []field{
		listField("groups", &m.Groups, maxResponseItems),
	}
}

func (m *ListGroupsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListGroupsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteGroup.
func (*DeleteGroupRequest) API() API { return APIDeleteGroup }

func (m *DeleteGroupRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
	}
}

func (m *DeleteGroupRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteGroupRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteGroup.
func (*DeleteGroupResponse) API() API { return APIDeleteGroup }

func (*DeleteGroupResponse) layout() []field {
	return nil
}

func (m *DeleteGroupResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteGroupResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteGroupOffsets.
func (*DeleteGroupOffsetsRequest) API() API { return APIDeleteGroupOffsets }

func (m *DeleteGroupOffsetsRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(),
		listField("partitions", &m.Partitions, MaxTopics).required(),
	}
}

func (m *DeleteGroupOffsetsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteGroupOffsetsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIDeleteGroupOffsets.
func (*DeleteGroupOffsetsResponse) API() API { return APIDeleteGroupOffsets }

func (m *DeleteGroupOffsetsResponse) layout() []field {
	return []field{
		listField("offsets", &m.Offsets, maxResponseItems),
	}
}

func (m *DeleteGroupOffsetsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteGroupOffsetsResponse) decode(r *reader) { readStruct(r, m) }
