package protocol

func queueField(v *string) field { return textField("queue", v).required() }

func (m *CreateQueueRequest) layout() []field {
	return []field{
		queueField(&m.Queue), textsField("topics", &m.Topics, MaxTopics).required(), settingsField("settings", &m.Settings),
		boolField("bare", &m.Bare), optionalTextsField("awaited_topics", &m.Awaited),
	}
}

func (m *AlterQueueRequest) layout() []field {
	return []field{
		queueField(&m.Queue), textsField("add_topics", &m.AddTopics, MaxTopics), settingsField("settings", &m.Settings),
		textsField("unset", &m.Unset, MaxSettings),
	}
}

func (q *QueueInfo) layout() []field {
	return []field{
		textField("queue", &q.Queue), textsField("topics", &q.Topics, maxResponseItems), settingsField("settings", &q.Settings),
		optionalTextsField("awaited_topics", &q.Awaited), optionalTextsField("unread_topics", &q.Unread),
	}
}

// optionalTextsField is a list of names that is left out while it is empty.
func optionalTextsField(key string, v *[]string) field {
	f := textsField(key, v, maxResponseItems)
	f.omit = func() bool { return len(*v) == 0 }
	return f
}

func (*ListQueuesRequest) layout() []field { return nil }

func (m *ListQueuesResponse) layout() []field {
	return []field{listField("queues", &m.Queues, maxResponseItems)}
}

func (m *DescribeQueueRequest) layout() []field {
	zones := boolField("zones", &m.Zones)
	zones.omit = func() bool { return !m.Zones }
	return []field{queueField(&m.Queue), boolField("detail", &m.Detail), zones, omitZero(boolField("kept", &m.Kept), &m.Kept)}
}

func (m *DescribeQueueResponse) layout() []field {
	return append(m.QueueInfo.layout(), settingsField("default_settings", &m.Defaults),
		intField("members", &m.Members, -1), listField("partitions", &m.Partitions, maxResponseItems),
		omitZero(boolField("incomplete", &m.Incomplete), &m.Incomplete), optionalTextsField("unreadable_topics", &m.Unreadable))
}

func (p *QueuePartition) layout() []field {
	return []field{
		textField("topic", &p.Topic), topicIDField(&p.TopicID), intField("partition", &p.Partition, 0), errorField(&p.Err),
		boolField("started", &p.Started), intField("start", &p.Start, -1), intField("next", &p.Next, -1),
		intField("log_start", &p.LogStart, -1), intField("high_watermark", &p.HighWatermark, -1),
		intField("waiting", &p.Waiting, 0), intField("locked", &p.Locked, 0), intField("delayed", &p.Delayed, 0),
		intField("dead", &p.Dead, 0), intField("oldest_age_ms", &p.OldestAgeMillis, -1),
		intField("delivered", &p.Delivered, 0), intField("accepted", &p.Accepted, 0), intField("released", &p.Released, 0),
		intField("expired", &p.Expired, 0), intField("rejected", &p.Rejected, 0), intField("exhausted", &p.Exhausted, 0),
		intField("dead_lettered", &p.DeadLettered, 0), intField("trimmed", &p.Trimmed, 0),
		intField("redriven", &p.Redriven, 0), textField("limit", &p.Limit), textField("problem", &p.Problem),
		listField("unfinished", &p.Unfinished, maxResponseItems), optionalField("schedule", &p.Schedule),
		omitZero(intField("kept", &p.Kept, 0), &p.Kept), keptField(&p.KeptOffsets), delaysField(&p.Delays),
		omitZero(boolField("blocked", &p.Blocked), &p.Blocked),
	}
}

func (s *OffsetSpan) layout() []field {
	return []field{intField("first", &s.First, 0).required(), intField("next", &s.Next, 0).required()}
}

func (m *ResetQueueRequest) layout() []field {
	return []field{
		queueField(&m.Queue), textField("topic", &m.Topic), numbersField("partitions", &m.Partitions),
		wordField("to", &m.To, resetToNames).required(), intField("offset", &m.Offset, 0), intField("time", &m.Time, 0),
		listField("unfinished", &m.Unfinished, maxResponseItems), boolField("dry_run", &m.DryRun),
		boolField("mirror_only", &m.MirrorOnly), zonesField(&m.Zones), keptField(&m.KeptOffsets), delaysField(&m.Delays),
	}
}

func (m *ResetQueueResponse) layout() []field {
	return []field{listField("partitions", &m.Partitions, maxResponseItems)}
}

func (p *ResetPartition) layout() []field {
	return []field{
		textField("topic", &p.Topic), intField("partition", &p.Partition, 0), errorField(&p.Err),
		intField("before", &p.Before, -1), intField("offset", &p.Offset, -1),
	}
}

// maxRedriveRanges is the maximum number of partitions in a topic.
const maxRedriveRanges = 10_000

func (m *RedriveQueueRequest) layout() []field {
	return []field{
		queueField(&m.Queue), wordField("missing", &m.Missing, missingNames),
		listField("cursor", &m.Cursor, maxRedriveRanges),
	}
}

func (r *RedriveRange) layout() []field {
	return []field{
		intField("partition", &r.Partition, 0).required(), intField("next", &r.Next, 0).required(),
		intField("end", &r.End, 0).required(), omitZero(topicIDField(&r.TopicID), &r.TopicID),
	}
}

func (m *RedriveQueueResponse) layout() []field {
	return []field{
		textField("dead_letter_topic", &m.DeadLetterTopic), listField("cursor", &m.Cursor, maxRedriveRanges),
		boolField("done", &m.Done), errorField(&m.Err), intField("redriven", &m.Redriven, 0),
		intField("copied", &m.Copied, 0), intField("missing", &m.Missing, 0), intField("skipped", &m.Skipped, 0),
		intField("compacted", &m.Compacted, 0),
	}
}

func (m *DeleteQueueRequest) layout() []field {
	return []field{queueField(&m.Queue), textsField("topics", &m.Topics, MaxTopics), boolField("force", &m.Force)}
}

func (*DeleteQueueResponse) layout() []field { return nil }

func (m *CreateQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CreateQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *CreateQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CreateQueueResponse) decode(r *reader) { readStruct(r, m) }

func (m *AlterQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AlterQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *AlterQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AlterQueueResponse) decode(r *reader) { readStruct(r, m) }

func (m *ListQueuesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListQueuesRequest) decode(r *reader) { readStruct(r, m) }

func (m *ListQueuesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListQueuesResponse) decode(r *reader) { readStruct(r, m) }

func (m *DescribeQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *DescribeQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeQueueResponse) decode(r *reader) { readStruct(r, m) }

func (m *ResetQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ResetQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *ResetQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ResetQueueResponse) decode(r *reader) { readStruct(r, m) }

func (m *RedriveQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RedriveQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *RedriveQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RedriveQueueResponse) decode(r *reader) { readStruct(r, m) }

func (m *DeleteQueueRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteQueueRequest) decode(r *reader) { readStruct(r, m) }

func (m *DeleteQueueResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteQueueResponse) decode(r *reader) { readStruct(r, m) }
