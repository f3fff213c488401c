package answers

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// The acknowledge types.
const (
	gap int8 = iota
	accept
	release
	reject
	renew
)

// shareGroup is a share group with a topic of the same name, which has two partitions.
type shareGroup struct {
	name    string
	version int16
	topicID [16]byte
}

// shareMember is a client of a share group, with a connection and a share session of its own.
type shareMember struct {
	*shareGroup
	id    string
	conn  *broker
	epoch int32 // of the next request
	// showsSplits keeps adjacent acquired ranges apart in the summary of a fetch.
	showsSplits bool
}

// shareOption changes a ShareFetch request. A ShareAcknowledge request is derived from the result.
type shareOption struct {
	name   string
	change func(*kmsg.ShareFetchRequest)
}

func (g *shareGroup) member(id string) *shareMember { return &shareMember{shareGroup: g, id: id} }

// create creates the topic and writes batches of the given sizes to partition 0.
func (g *shareGroup) create(batches ...int) step {
	return step{fmt.Sprint("CreateTopics: share topic with batches of ", batches), func(b *broker) outcome {
		t := topic{name: g.name, partitions: 2, settings: kept}
		for _, n := range batches {
			t.records = append(t.records, records(slices.Repeat([]string{"v"}, n)...))
		}
		b.create(t)
		g.topicID = b.ids[g.name]
		b.awaitGroup(g.name)
		return nil
	}}
}

func (g *shareGroup) write(partition int32, n int) step {
	return step{fmt.Sprint("Produce: ", n, " records to partition ", partition), func(b *broker) (o outcome) {
		r := produce(-1, g.name, to(partition, records(slices.Repeat([]string{"v"}, n)...)))
		o.addError("ErrorCode", b.must(versioned(9, r)).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		return o
	}}
}

func (g *shareGroup) trim(offset int64) step {
	return step{fmt.Sprint("DeleteRecords: share topic before ", offset), func(b *broker) (o outcome) {
		resp := b.must(versioned(2, deleteRecords(g.name, before(0, offset)))).(*kmsg.DeleteRecordsResponse)
		o.addError("ErrorCode", resp.Topics[0].Partitions[0].ErrorCode)
		return o
	}}
}

// configure sets group settings, which are names and values in turn.
func (g *shareGroup) configure(pairs ...string) step {
	return step{"IncrementalAlterConfigs: share group " + strings.Join(pairs, " "), func(b *broker) (o outcome) {
		r := changeConfigs(false, kmsg.ConfigResourceTypeGroupConfig, g.name)
		for i := 0; i < len(pairs); i += 2 {
			r.Resources[0].Configs = append(r.Resources[0].Configs, change(set, pairs[i], pairs[i+1]))
		}
		o.addError("ErrorCode", b.must(r).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
		if b.slow { // Kafka applies changes in order
			b.create(topic{name: g.name + "-barrier", partitions: 1})
			b.remove(g.name + "-barrier")
		}
		return o
	}}
}

// reset starts partition 0 at an offset, and partition 1 at 0.
func (g *shareGroup) reset(offset int64) step {
	return step{fmt.Sprint("AlterShareGroupOffsets: to ", offset), func(b *broker) (o outcome) {
		resp := b.must(&kmsg.AlterShareGroupOffsetsRequest{GroupID: g.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: g.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}, {Partition: 1}},
		}}}).(*kmsg.AlterShareGroupOffsetsResponse)
		o.addError("ErrorCode", resp.ErrorCode)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				o.addError(fmt.Sprint("p", p.Partition), p.ErrorCode)
			}
		}
		return o
	}}
}

// lag returns the lag of partition 0.
func (g *shareGroup) lag() step {
	return step{"DescribeShareGroupOffsets: lag", func(b *broker) (o outcome) {
		group := b.must(&kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
			GroupID: g.name, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: g.name, Partitions: []int32{0}}},
		}}}).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
		o.addError("ErrorCode", group.ErrorCode)
		for _, t := range group.Topics {
			o.addError("p0", t.Partitions[0].ErrorCode)
			o.add("Lag", t.Partitions[0].Lag)
		}
		return o
	}}
}

// deadLetters creates a dead-letter topic for the group.
func (g *shareGroup) deadLetters() step {
	return step{"CreateTopics: dead-letter topic", func(b *broker) outcome {
		b.create(topic{name: "dlq." + g.name, partitions: 1, settings: []string{"errors.deadletterqueue.group.enable", "true"}})
		return nil
	}}
}

// deadLetter waits for the dead letter at an offset, and returns its fields.
func (g *shareGroup) deadLetter(offset int64) step {
	return step{fmt.Sprint("Fetch: dead letter ", offset), func(b *broker) (o outcome) {
		r := versioned(12, nothingFetched())
		r.Topics = []kmsg.FetchRequestTopic{{Topic: "dlq." + g.name, Partitions: []kmsg.FetchRequestTopicPartition{from(0, offset, 1)}}}
		r.MinBytes, r.MaxWaitMillis = 1, 8000
		letters, err := batch.Decode(nil, b.must(r).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches, 1<<20)
		if err != nil {
			b.t.Fatal(err)
		}
		letter := letters[len(letters)-1]
		o.add("Value", string(letter.Value))
		o.add("DatedNow", int64(letter.Timestamp) > thisYear)
		for _, h := range letter.Headers {
			value := string(h.Value)
			if strings.Contains(value, " ") {
				value = "a-sentence"
			}
			o.add(string(h.Key), value)
		}
		return o
	}}
}

// join sends heartbeats until the member has partitions.
func (m *shareMember) join() step {
	return step{"ShareGroupHeartbeat: " + m.id + " joins", func(b *broker) (o outcome) {
		r := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.name, MemberID: m.id, SubscribedTopicNames: []string{m.name}}
		b.until("an assignment", func() bool {
			resp := b.must(r).(*kmsg.ShareGroupHeartbeatResponse)
			r.MemberEpoch = resp.MemberEpoch
			return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
		})
		return nil
	}}
}

func (m *shareMember) disconnect() step {
	return step{"Connection: " + m.id + " disconnects", func(*broker) outcome { m.conn.hangUp(); m.epoch = 0; return nil }}
}

func (m *shareMember) stepName(api string, options []shareOption) string {
	name := api + ": " + m.id
	for _, o := range options {
		name += ", " + o.name
	}
	return name
}

// request returns the session's next request, for up to 500 records.
func (m *shareMember) request(b *broker, options []shareOption) *kmsg.ShareFetchRequest {
	if m.conn == nil {
		m.conn = b.fork(b.t)
	}
	r := kmsg.NewPtrShareFetchRequest()
	r.Version, r.GroupID, r.MemberID, r.ShareSessionEpoch = m.version, &m.name, &m.id, m.epoch
	r.MinBytes, r.MaxBytes, r.MaxRecords, r.BatchSize = 1, 1<<20, 500, 500
	if b.slow {
		r.MaxWaitMillis = 1500 // Kafka loads a partition's state while the fetch waits
	}
	for _, o := range options {
		o.change(r)
	}
	for i := range r.Topics {
		r.Topics[i].TopicID = cmp.Or(r.Topics[i].TopicID, m.topicID)
	}
	for i := range r.ForgottenTopicsData {
		r.ForgottenTopicsData[i].TopicID = m.topicID
	}
	return r
}

// advance notes a response's top-level fields.
func (m *shareMember) advance(o *outcome, epoch int32, code int16, lockMillis int32) {
	o.addError("ErrorCode", code)
	if code == 0 {
		m.epoch = epoch + 1
	}
	if lockMillis != 0 {
		o.add("LockMillis", lockMillis)
	}
}

func (m *shareMember) label(topicID [16]byte, partition int32) string {
	if topicID != m.topicID {
		return fmt.Sprint("other", partition)
	}
	return fmt.Sprint("p", partition)
}

// fetch sends a ShareFetch. Each partition of the response is summarized as its error, or as the
// acquired ranges with their delivery counts and the offsets of the batches.
func (m *shareMember) fetch(options ...shareOption) step {
	return step{m.stepName("ShareFetch", options), func(b *broker) (o outcome) {
		r := m.request(b, options)
		answer, err := m.conn.roundTrip(r)
		if err != nil {
			o.add("Closed", err)
			return o
		}
		resp := answer.(*kmsg.ShareFetchResponse)
		m.advance(&o, r.ShareSessionEpoch, resp.ErrorCode, resp.AcquisitionLockTimeoutMillis)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				o.add(m.label(t.TopicID, p.Partition), summarizeAcquired(&p, m.showsSplits))
				o.addError(m.label(t.TopicID, p.Partition)+".ack", p.AcknowledgeErrorCode)
			}
		}
		slices.SortFunc(o, func(a, b fact) int { return strings.Compare(a.name, b.name) })
		return o
	}}
}

// fetchAtLeast is fetch with MinBytes. It also reports whether the response took most of the wait.
func (m *shareMember) fetchAtLeast(minBytes, waitMillis int32, options ...shareOption) step {
	fetch := m.fetch(append(options, shareOption{fmt.Sprint("MinBytes ", minBytes), func(r *kmsg.ShareFetchRequest) {
		r.MinBytes, r.MaxWaitMillis = minBytes, waitMillis
	}})...)
	return step{fetch.name, func(b *broker) outcome {
		began := time.Now()
		o := fetch.run(b)
		o.add("Waited", time.Since(began).Milliseconds() >= int64(waitMillis)*9/10)
		return o
	}}
}

func summarizeAcquired(p *kmsg.ShareFetchResponseTopicPartition, showsSplits bool) string {
	if p.ErrorCode != 0 {
		return errorName(p.ErrorCode)
	}
	var ranges, batches []string
	for rest := p.AcquiredRecords; len(rest) > 0; {
		a := rest[0] // where adjacent ranges are split means nothing to an application
		for rest = rest[1:]; !showsSplits && len(rest) > 0 && rest[0].FirstOffset == a.LastOffset+1 &&
			rest[0].DeliveryCount == a.DeliveryCount; rest = rest[1:] {
			a.LastOffset = rest[0].LastOffset
		}
		ranges = append(ranges, fmt.Sprintf("%d-%d#%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
	}
	for rest := p.Records; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if err != nil || h.Size() > len(rest) {
			batches = append(batches, "cut")
			break
		}
		batches, rest = append(batches, fmt.Sprintf("%d-%d", h.BaseOffset, h.NextOffset()-1)), rest[h.Size():]
	}
	if len(ranges)+len(batches) == 0 {
		return "empty"
	}
	return strings.Join(ranges, ",") + "/" + strings.Join(batches, ",")
}

// acknowledge sends a ShareAcknowledge.
func (m *shareMember) acknowledge(options ...shareOption) step {
	return step{m.stepName("ShareAcknowledge", options), func(b *broker) (o outcome) {
		r := acknowledgementsOf(m.request(b, options))
		answer, err := m.conn.roundTrip(r)
		if err != nil {
			o.add("Closed", err)
			return o
		}
		resp := answer.(*kmsg.ShareAcknowledgeResponse)
		m.advance(&o, r.ShareSessionEpoch, resp.ErrorCode, resp.AcquisitionLockTimeoutMillis)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				text := "ok"
				if err := kerr.TypedErrorForCode(p.ErrorCode); err != nil {
					text = err.Message
				}
				o.add(m.label(t.TopicID, p.Partition), text)
			}
		}
		slices.SortFunc(o, func(a, b fact) int { return strings.Compare(a.name, b.name) })
		return o
	}}
}

// acknowledgementsOf returns a ShareAcknowledge request with the acknowledgements of a ShareFetch.
func acknowledgementsOf(f *kmsg.ShareFetchRequest) *kmsg.ShareAcknowledgeRequest {
	r := &kmsg.ShareAcknowledgeRequest{
		Version: f.Version, GroupID: f.GroupID, MemberID: f.MemberID, ShareSessionEpoch: f.ShareSessionEpoch, IsRenewAck: f.IsRenewAck,
	}
	for _, t := range f.Topics {
		topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			partition := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition}
			for _, a := range p.AcknowledgementBatches {
				partition.AcknowledgementBatches = append(partition.AcknowledgementBatches,
					kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
			}
			topic.Partitions = append(topic.Partitions, partition)
		}
		r.Topics = append(r.Topics, topic)
	}
	return r
}

// partitionOf returns a partition of the group's topic in a request, and adds it if necessary.
func partitionOf(r *kmsg.ShareFetchRequest, number int32) *kmsg.ShareFetchRequestTopicPartition {
	if len(r.Topics) == 0 {
		r.Topics = make([]kmsg.ShareFetchRequestTopic, 1)
	}
	t := &r.Topics[0]
	if n := len(t.Partitions); n == 0 || t.Partitions[n-1].Partition != number {
		t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: number})
	}
	return &t.Partitions[len(t.Partitions)-1]
}

func adding(partition int32) shareOption {
	return shareOption{fmt.Sprint("add ", partition), func(r *kmsg.ShareFetchRequest) { partitionOf(r, partition) }}
}

func forgetting(partition int32) shareOption {
	return shareOption{fmt.Sprint("forget ", partition), func(r *kmsg.ShareFetchRequest) {
		r.ForgottenTopicsData = append(r.ForgottenTopicsData, kmsg.ShareFetchRequestForgottenTopicsData{Partitions: []int32{partition}})
	}}
}

// acks acknowledges offsets of partition 0.
func acks(first, last int64, types ...int8) shareOption { return acksIn(0, first, last, types...) }

func acksIn(partition int32, first, last int64, types ...int8) shareOption {
	var names []string
	for _, t := range types {
		names = append(names, strconv.Itoa(int(t)))
		if gap <= t && t <= renew {
			names[len(names)-1] = [...]string{"gap", "accept", "release", "reject", "renew"}[t]
		}
	}
	return shareOption{fmt.Sprintf("%v p%d %d-%d", names, partition, first, last), func(r *kmsg.ShareFetchRequest) {
		p := partitionOf(r, partition)
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: first, LastOffset: last, AcknowledgeTypes: types,
		})
	}}
}

func atEpoch(epoch int32) shareOption {
	return shareOption{fmt.Sprint("epoch ", epoch), func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = epoch }}
}

func batchSize(n int32) shareOption {
	return shareOption{fmt.Sprint("BatchSize ", n), func(r *kmsg.ShareFetchRequest) { r.BatchSize = n }}
}

// about asks for n records in acquire mode 0, and exactly in acquire mode 1.
func about(n int32) shareOption {
	return shareOption{fmt.Sprint("about ", n), func(r *kmsg.ShareFetchRequest) { r.MaxRecords = n }}
}

func exactly(n int32) shareOption {
	return shareOption{fmt.Sprint("exactly ", n), func(r *kmsg.ShareFetchRequest) { r.MaxRecords, r.ShareAcquireMode = n, 1 }}
}

var (
	// waiting is for records that become available after the previous step has returned.
	waiting = shareOption{"wait", func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 8000 }}
	// renewing makes a request one that only acknowledges, as clients send it to renew locks.
	renewing = shareOption{"IsRenewAck", func(r *kmsg.ShareFetchRequest) {
		r.IsRenewAck, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords, r.BatchSize = true, 0, 0, 0, 0, 0
	}}
	ofUnknownTopic = shareOption{"unknown topic", func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID = idOf("nowhere") }}
)
