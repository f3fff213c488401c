package native

import (
	"cmp"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/keyed"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// firstPageBytes is how much a read asks for at first. Most keys need no more, and so reserve little memory.
const firstPageBytes = 32 << 10

// pageCopies is how often a page is in memory: as records, and encoded.
const pageCopies = 2

var readKeyAPI = api{
	number: protocol.APIReadKey, ordering: afterAppends,
	needs: access.Needs{Topic: catalog.OperationRead}, run: by((*Session).readKey),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.ReadKeyRequest) bool {
		return seen.KnowsIndex(r.Topic, r.TopicID) && r.Era <= exchange.KeyEra(seen.State)
	}),
	size: sized(func(*Session, *protocol.ReadKeyRequest, *catalog.State) int { return pageCopies * firstPageBytes }),
}

var describeKeyIndexAPI = api{
	number: protocol.APIDescribeKeyIndex, ordering: afterChanges,
	needs: access.Needs{Topic: catalog.OperationDescribe}, run: by((*Session).describeKeyIndex),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.DescribeKeyIndexRequest) bool {
		return seen.KnowsIndex(r.Topic, r.TopicID)
	}),
	size: sized(func(_ *Session, r *protocol.DescribeKeyIndexRequest, state *catalog.State) int {
		if t := state.Topic(id.Topic(r.Topic)); t != nil {
			return partBytes * len(t.Partitions)
		}
		return partBytes
	}),
	errors: parts(func(a *protocol.DescribeKeyIndexResponse) []protocol.KeyIndexPartition { return a.Partitions },
		func(p *protocol.KeyIndexPartition) *protocol.Error { return p.Err }),
}

var errEmptyKey = protocol.NewError(protocol.CodeInvalidRequest, "the key is missing or empty, and such keys are not indexed")

// checkOrigin returns the present era, or an error if a request's offsets are from another era or partition.
func (s *Session) checkOrigin(namedEra uint64, named int32, p id.Partition) (uint64, *protocol.Error) {
	era := exchange.KeyEra(s.broker.Catalog())
	if namedEra != 0 && (namedEra != era || named != p.Number) {
		return 0, protocol.NewError(protocol.CodeTopicRecreated, "the version is from another partition, or from before a "+
			"restore of the brokers' disks")
	}
	return era, nil
}

// keyRead is a ReadKey request in progress.
type keyRead struct {
	call
	topic     *catalog.Topic
	partition id.Partition
	req       keyindex.Request
	misplaced int64
	era       uint64
}

// readKey reads a page of a key's records.
func (s *Session) readKey(c call, r *protocol.ReadKeyRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveIndexed(r.Topic, r.TopicID)
	if err == nil {
		err = cmp.Or(seen.ServesReads(topic, 0), c.quota.AdmitFetch())
	}
	if err != nil {
		c.reject(s.readError(subject(r.Topic), err))
		return
	}
	if len(r.Key) == 0 {
		c.reject(errEmptyKey)
		return
	}
	k := &keyRead{call: c, topic: topic, req: keyindex.Request{
		Op: keyindex.OpRead, Placement: topic.KeyPlacement(), Key: r.Key, From: r.After + 1, Until: r.Before,
		NewestFirst: r.NewestFirst, Limit: cmp.Or(r.Limit, protocol.MaxKeyRecords), MaxBytes: firstPageBytes,
	}}
	if r.Before == protocol.NoOffset {
		k.req.Until = keyindex.NoEnd
	}
	k.partition = id.Partition{Topic: topic.ID, Number: k.req.Placement.Partition(r.Key)}
	s.shared.Placements.Count(s.broker, topic, func(misplaced int64, err error) {
		if k.misplaced = misplaced; err != nil {
			c.reject(s.readError(subject(r.Topic), err))
			return
		}
		var refusal *protocol.Error
		if k.era, refusal = s.checkOrigin(r.Era, r.Partition, k.partition); refusal != nil {
			c.reject(refusal)
			return
		}
		s.broker.Keys(k.partition, k.req, k.received)
	})
}

// received responds, or repeats the request with more memory if the page was cut short.
func (k *keyRead) received(a keyindex.Response) {
	s, name := k.session, string(k.topic.Name)
	if a.Err != nil {
		k.reject(s.readError(subjectPartition(name, k.partition.Number), a.Err))
		return
	}
	k.quota.ChargeRead(a.ReadBytes)
	want := int64(protocol.KeyPageBytes)
	if len(a.Records) == 0 {
		want = max(want, a.NextBytes)
	}
	switch more := int(want) - int(k.req.MaxBytes); {
	case a.NextBytes == 0 || more <= 0:
	case want > int64(s.limits.FrameBytes-exchange.Headroom):
		k.reject(protocol.NewError(protocol.CodeBatchTooLarge, "%s: a record of the key has %d bytes, which is too "+
			"large for a read by key; consume it instead", subjectPartition(name, k.partition.Number), want))
		return
	case k.hold.Try(pageCopies * more):
		k.req.MaxBytes = int32(want)
		s.broker.Keys(k.partition, k.req, k.received)
		return
	case len(a.Records) == 0:
		k.reject(s.throttled(exchange.ErrBytesInAll))
		return
	}
	k.replyWith(func() (protocol.Message, *protocol.Error) { return k.page(&a) })
}

func (k *keyRead) page(a *keyindex.Response) (protocol.Message, *protocol.Error) {
	whole := a.Whole && (a.Dense || k.topic.Restore.Phase == catalog.NotRestored)
	resp := &protocol.ReadKeyResponse{
		TopicID: k.topic.ID, Partition: k.partition.Number, Records: encodeRecords(a.Records), Next: protocol.NoOffset, More: a.More,
		Current: a.Current, Version: a.Version, Complete: whole && k.misplaced == 0, Misplaced: k.misplaced,
		Era: k.era, Lost: a.Current && a.GapEnd > a.Version+1,
	}
	if a.More && k.req.NewestFirst {
		resp.Next = a.Resume
	} else if a.More {
		resp.Next = a.Resume - 1
	}
	for i := range a.Records {
		if r := &a.Records[i]; len(r.Headers) > protocol.MaxHeaders {
			return nil, protocol.NewError(protocol.CodeBatchTooLarge, "%s: the record at offset %d has more than %d headers; "+
				"consume it instead", subjectPartition(string(k.topic.Name), k.partition.Number), r.Offset, protocol.MaxHeaders)
		}
	}
	tally := k.session.activity.Reads(k.session.broker.Now().Elapsed)
	tally.Add(k.topic.ID, len(a.Records), resp.Records.Bytes())
	tally.Flush()
	return resp, nil
}

func encodeRecords(records []batch.Record) protocol.Records {
	w := protocol.NewRecordsWriter()
	var headers []protocol.Header
	for i := range records {
		r := &records[i]
		headers = headers[:0]
		for _, h := range r.Headers {
			headers = append(headers, protocol.Header{Name: h.Key, Value: h.Value})
		}
		w.Append(protocol.Record{Key: r.Key, Value: r.Value, Headers: headers, Timestamp: r.Timestamp, Offset: r.Offset})
	}
	return w.Records()
}

// keyIndexOf returns the value of protocol.MetadataTopic.KeyIndex.
func keyIndexOf(t *catalog.Topic) string {
	if !t.Indexed() {
		return ""
	}
	return t.KeyPartitioner().String()
}

// describeKeyIndex reports the state of each partition's index.
func (s *Session) describeKeyIndex(c call, r *protocol.DescribeKeyIndexRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveIndexed(r.Topic, r.TopicID)
	if err != nil {
		c.reject(s.readError(subject(r.Topic), err))
		return
	}
	keyed.Describe(s.broker, topic, func(all []keyindex.Response) {
		resp := &protocol.DescribeKeyIndexResponse{Partitioner: topic.KeyPartitioner().String()}
		for i, a := range all {
			resp.Partitions = append(resp.Partitions, protocol.KeyIndexPartition{
				Err: s.readError(subjectPartition(r.Topic, int32(i)), a.Err), Missing: a.Missing, Bytes: a.FileBytes, Misplaced: a.Misplaced,
			})
		}
		c.reply(resp)
	})
}
