package console

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// recordPage is one record.
type recordPage struct {
	*row
	Topic, Path string
}

// record shows one record, as much of it as fits a page.
func (v *visit) record() error {
	if _, err := v.seen(); err != nil {
		return err
	}
	topic := v.r.PathValue("topic")
	number, r, err := v.named(topic, v.r.PathValue("at"))
	if err != nil {
		return err
	}
	command := fmt.Sprintf("consume %s --partition %d --from %d -n 1", shell(topic), number, r.Offset)
	shownRow := rowOf(number, r, wholeBytes, v.compacted(topic))
	return v.show("record", &shown{
		Title: topic + " record", Section: "topics", Command: command, Data: &recordPage{shownRow, topic, topicPath(topic)},
	})
}

// download sends a record's value, or its key, as a file: no browser takes it for a page.
func (v *visit) download() error {
	_, r, err := v.named(v.r.PathValue("topic"), v.r.PathValue("at"))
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
	_, _ = v.w.Write(sent) // the browser may be gone
	return nil
}

// errNoRecord is shown where an address names a record that is not there.
var errNoRecord = protocol.NewError(protocol.CodeOffsetOutOfRange,
	"no record at this partition and offset: the record was deleted or compacted away, is not committed or never "+
		"existed, or the offset holds a transaction marker")

// named reads the record of a topic that an address names by partition and offset, as row.ID does.
func (v *visit) named(topic, place string) (int32, *batch.Record, error) {
	partition, offset, _ := strings.Cut(place, "-")
	number, err := strconv.ParseInt(partition, 10, 32)
	at, wrong := strconv.ParseInt(offset, 10, 64)
	if errors.Join(err, wrong) != nil || number < 0 || at < 0 {
		return 0, nil, errNoRecord
	}
	asked := protocol.FetchPartition{Topic: topic, Partition: int32(number), Offset: id.Offset(at)}
	answer := new(protocol.FetchResponse)
	err = v.ask(v.r.Context(), &protocol.FetchRequest{MaxBytes: 1, Form: protocol.FormRecords, Partitions: []protocol.FetchPartition{asked}}, answer)
	if err != nil {
		return 0, nil, err
	}
	p := &answer.Partitions[0]
	for r := range p.Records.All() {
		if r.Offset != asked.Offset {
			break
		}
		found := &batch.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
		for _, h := range r.Headers {
			found.Headers = append(found.Headers, batch.RecordHeader{Key: h.Name, Value: bytes.Clone(h.Value)})
		}
		return asked.Partition, found, nil
	}
	if p.Err != nil && !errors.Is(p.Err, protocol.CodeOffsetOutOfRange) {
		return 0, nil, p.Err
	}
	return 0, nil, errNoRecord
}
