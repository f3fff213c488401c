package protocol

func queueSamples() []sample {
	acks := []Ack{{
		Topic: "jobs", Partition: 3, QueueID: 5, Lock: 1 << 40, Offset: 41, Count: 2, Type: AckRelease,
		DelayMillis: 1500, Reason: "timeout",
	}}
	results := []AckResult{{
		Err: NewError(CodeLockLost, "jobs/3: the lock has expired"), LockMillis: 30_000, DeliveryLimit: 5,
	}}
	settings := map[string]string{"share.order": "key"}
	info := QueueInfo{Queue: "mail", Topics: []string{"jobs"}, Settings: settings, Awaited: []string{"old"}, Unread: []string{"new"}}
	spans := []OffsetSpan{{First: 12, Next: 14}}
	cursor := []RedriveRange{{Partition: 1, Next: 20, End: 90, TopicID: 17}}
	return []sample{
		{"AcquireRequest", &AcquireRequest{
			Queue: "mail", Topics: []string{"jobs"}, Acks: acks, MaxRecords: 8, MaxBytes: 4096, WaitMillis: 9000,
			Existing: true,
		}},
		{"AcquireResponse", &AcquireResponse{Acks: results, Err: sampleLeader(), Deliveries: []Delivery{{
			Topic: "jobs", TopicID: 17, Partition: 3, Err: sampleLeader(), QueueID: 5, Lock: 9, LockMillis: 30_000,
			Acquired: []AcquiredRecords{{Offset: 43, Count: 2, Deliveries: 4}}, Batches: [][]byte{[]byte("batch")},
			Suspect: true,
		}}}},
		{"AcknowledgeRequest", &AcknowledgeRequest{Queue: "mail", Acks: acks}},
		{"AcknowledgeResponse", &AcknowledgeResponse{Acks: results}},
		{"CreateQueueRequest", &CreateQueueRequest{Queue: "mail", Topics: []string{"jobs"}, Settings: settings, Bare: true, Awaited: []string{"old"}}},
		{"CreateQueueResponse", &CreateQueueResponse{info}},
		{"AlterQueueRequest", &AlterQueueRequest{
			Queue: "mail", AddTopics: []string{"jobs"}, Settings: settings, Unset: []string{"share.retry.backoff.ms"},
		}},
		{"AlterQueueResponse", &AlterQueueResponse{info}},
		{"ListQueuesRequest", &ListQueuesRequest{}},
		{"ListQueuesResponse", &ListQueuesResponse{Queues: []QueueInfo{info}}},
		{"DescribeQueueRequest", &DescribeQueueRequest{Queue: "mail", Detail: true, Zones: true, Kept: true}},
		{"DescribeQueueResponse", &DescribeQueueResponse{
			Incomplete: true, Unreadable: []string{"refunds"},
			QueueInfo: info, Defaults: map[string]string{"share.delivery.count.limit": "5"}, Members: 2,
			Partitions: []QueuePartition{{
				Topic: "jobs", TopicID: 17, Partition: 3, Err: sampleLeader(), Started: true, Start: 12, Next: 40,
				LogStart: 10, HighWatermark: 50, Waiting: 1, Locked: 2, Delayed: 3, Dead: 4, OldestAgeMillis: 5,
				Delivered: 6, Accepted: 7, Released: 8, Expired: 9, Rejected: 10, Exhausted: 11, DeadLettered: 12,
				Trimmed: 13, Redriven: 14, Limit: "locks", Problem: "no such topic", Unfinished: spans,
				Kept: 2, Blocked: true, KeptOffsets: spans, Delays: []QueueDelay{{3, 5, 1, 1700000000000}},
				Schedule: &QueueSchedule{
					Scheduled: 15, NextDue: 1700000000123, OverdueMillis: 16, HeldBytes: 17, Blocked: "a clock",
					Zones: []QueueZone{{12, 30, 15, 1700000000123, 14, 1700000000456}},
				},
			}},
		}},
		{"ResetQueueRequest", &ResetQueueRequest{
			Queue: "mail", Topic: "jobs", Partitions: []int32{3}, To: ResetOffset, Offset: 40, Time: 1700000000123,
			Unfinished: spans, DryRun: true, MirrorOnly: true, Zones: []QueueZone{{12, 30, 15, -1, 14, 1700000000456}},
			KeptOffsets: spans, Delays: []QueueDelay{{3, 5, 1, 1700000000000}},
		}},
		{"ResetQueueResponse", &ResetQueueResponse{Partitions: []ResetPartition{
			{Topic: "jobs", Partition: 3, Err: sampleLeader(), Before: 12, Offset: 40},
		}}},
		{"RedriveQueueRequest", &RedriveQueueRequest{Queue: "mail", Missing: MissingCopy, Cursor: cursor}},
		{"RedriveQueueResponse", &RedriveQueueResponse{
			DeadLetterTopic: "jobs.dead", Cursor: cursor, Done: true, Err: sampleLeader(),
			Redriven: 1, Copied: 2, Missing: 3, Skipped: 4, Compacted: 2,
		}},
		{"ListDeadLettersRequest", &ListDeadLettersRequest{
			Queue: "mail", Missing: MissingCopy, Cursor: cursor, Limit: 50, ValueBytes: 2,
		}},
		{"ListDeadLettersResponse", &ListDeadLettersResponse{
			DeadLetterTopic: "jobs.dead", Cursor: cursor, Done: true, Letters: []DeadLetter{{
				LetterPartition: 1, LetterOffset: 19, Time: 1700000000123, Topic: "jobs", Partition: 3, Offset: 43,
				Deliveries: 5, Reason: "no address", Copy: "complete", Key: []byte("an"), Value: []byte("he"),
				KeySize: 3, ValueSize: 5, Outcome: RedriveCopy, Err: sampleLeader(),
				KeySchema: []byte{0, 0, 0, 0, 1}, ValueSchema: []byte{0, 0, 0, 0, 2}, LetterTopicID: 17,
			}},
		}},
		{"RedriveLettersRequest", &RedriveLettersRequest{Queue: "mail", Missing: MissingCopy, Discard: true, Cursor: cursor}},
		{"RedriveLettersResponse", &RedriveLettersResponse{Discarded: 5, RedriveQueueResponse: RedriveQueueResponse{
			DeadLetterTopic: "jobs.dead", Cursor: cursor, Done: true, Err: sampleLeader(),
			Redriven: 1, Copied: 2, Missing: 3, Skipped: 4, Compacted: 2,
		}}},
		{"DeleteQueueRequest", &DeleteQueueRequest{Queue: "mail", Topics: []string{"jobs"}, Force: true}},
		{"DeleteQueueResponse", &DeleteQueueResponse{}},
	}
}
