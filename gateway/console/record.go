package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recordPage is one record.
type recordPage struct {
	*row
	Topic, Path string
	TopicID     id.TopicID
	Target      string // the topic in the form that produces the record again
	Partitioner string // in that form
	MayProduce  bool   // to some topic
}

// record shows one record, as much of it as fits a page.
func (v *visit) record() error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	topic := v.r.PathValue("topic")
	topicID := v.topicID(topic) // first, so that the form never names a newer topic than the record's
	number, r, err := v.fetchRecord(topic, v.r.PathValue("at"))
	if err != nil {
		return err
	}
	command := fmt.Sprintf("consume %s --partition %d --from %d -n 1", shell(topic), number, r.Offset)
	decoded := v.decodeRecord(r)
	p := &recordPage{
		row: rowOf(number, decoded, wholeBytes, v.compacted(topic)), Topic: topic, Path: topicPath(topic), Target: v.form("topic"),
		MayProduce:  v.identity.MaySome(v.broker.Catalog().Security, catalog.OperationWrite, catalog.ResourceTopic),
		Partitioner: v.form("partitioner"), TopicID: topicID,
	}
	if p.MayWrite = v.mayWrite(topic); p.MayWrite && p.Target == "" {
		p.Target = topic
	}
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.details/2)
	defer cancel()
	for part, use := range []*schemaUse{schemaclient.Value: p.Value.Schema, schemaclient.Key: p.Key.Schema} {
		if part := schemaclient.Part(part); use != nil {
			use.Version = v.findVersion(ctx, &decoded.part(part).Decoded, subjectOf(topic, part))
		}
	}
	if p.Key.Schema != nil || p.Value.Schema != nil {
		command += " --decode"
	}
	return v.show("record", &pageData{Title: topic + " record", Section: "topics", Command: command, Data: p})
}

// download sends a record's value or key as an attachment, so that browsers do not render it.
func (v *visit) download() error {
	_, r, err := v.fetchRecord(v.r.PathValue("topic"), v.r.PathValue("at"))
	if err != nil {
		return err
	}
	name, sent := "value", r.Value
	if v.r.URL.Query().Get("part") == "key" {
		name, sent = "key", r.Key
	}
	v.w.Header().Set("Content-Type", "application/octet-stream")
	v.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%d"`, name, r.Offset))
	v.w.Header().Set("Content-Length", strconv.Itoa(len(sent)))
	v.release()
	for part := range slices.Chunk(sent, exportChunk) { // a browser that stops reading must not keep the broker's memory
		if send(v.w, string(part)) != nil {
			break
		}
	}
	return nil
}

// errNoRecord is shown if a URL names a record that does not exist.
var errNoRecord = protocol.NewError(protocol.CodeOffsetOutOfRange,
	"no record at this partition and offset: the record was deleted or compacted away, is not committed or never "+
		"existed, or the offset holds a transaction marker")

// parseRecordID is the inverse of row.ID.
func parseRecordID(ref string) (int32, id.Offset, bool) {
	partition, offset, _ := strings.Cut(ref, "-")
	number, err := strconv.ParseInt(partition, 10, 32)
	at, offsetErr := strconv.ParseInt(offset, 10, 64)
	return int32(number), id.Offset(at), errors.Join(err, offsetErr) == nil && number >= 0 && at >= 0
}

// fetchRecord reads the record that ref identifies by partition and offset, in the format of
// row.ID.
func (v *visit) fetchRecord(topic, ref string) (int32, *batch.Record, error) {
	number, at, ok := parseRecordID(ref)
	if !ok {
		return 0, nil, errNoRecord
	}
	wanted := protocol.FetchPartition{Topic: topic, Partition: number, Offset: at}
	p, err := v.fetch(v.r.Context(), wanted, 1, protocol.FormRecords)
	if err != nil {
		return 0, nil, err
	}
	for r := range p.Records.All() {
		if r.Offset != wanted.Offset {
			break
		}
		found := &batch.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: detach(r.Key), Value: detach(r.Value)}
		for _, h := range r.Headers {
			found.Headers = append(found.Headers, batch.RecordHeader{Key: strings.Clone(h.Name), Value: detach(h.Value)})
		}
		return wanted.Partition, found, nil
	}
	if p.Err != nil && !errors.Is(p.Err, protocol.CodeOffsetOutOfRange) {
		return 0, nil, p.Err
	}
	return 0, nil, errNoRecord
}

// detach copies a part of a record, so that it does not keep its batch in memory. A large part is most of that batch.
func detach(b []byte) []byte {
	if len(b) > 1<<20 {
		return b
	}
	return bytes.Clone(b)
}
