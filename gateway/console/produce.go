package console

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const produceRoute = "POST /topics/{topic}/produce"

// producePage is the form that produces one record.
type producePage struct {
	Topic, Path string
	TopicID     id.TopicID
	KeyIndex    string // the partitioner of an indexed topic
	Partitions  []string
	Formats     []string
	Form        produceForm
	Produced    *row // position of the record that was just produced, or nil
	MayRead     bool
	Encodes     bool // the registry may have schemas
}

// produceForm holds the fields as the user entered them.
type produceForm struct {
	Key, KeyFormat, Value, ValueFormat, Headers, HeadersFormat, Partition string
	Partitioner                                                           string // "": the default
	KeySchema, ValueSchema                                                schemaChoice
	// A copy's automatic partition is CopiedPartition, as long as its keyFingerprint is CopiedKey.
	CopiedPartition, CopiedKey string
	CopiedDue                  id.Timestamp // the due time that a copy keeps, or 0
}

// formats are the ways to enter a key or a value.
var formats = []string{"text", "hex", "base64", "null", schemaFormat}

// produce shows the form. The parameter copy names a record with which to fill it in; with the
// parameter raw, that record is not decoded.
func (v *visit) produce() error {
	ref := v.r.URL.Query().Get("copy")
	if ref == "" {
		form := v.blankForm(v.topicName())
		form.Partitioner = v.r.URL.Query().Get("partitioner")
		return v.showProduce(form)
	}
	number, r, err := v.fetchRecord(v.topicName(), ref)
	if err != nil {
		return err
	}
	form := formOf(r)
	if !v.r.URL.Query().Has("raw") {
		v.decodeCopy(v.topicName(), &form, r)
	}
	form.CopiedPartition, form.CopiedKey = strconv.Itoa(int(number)), form.keyFingerprint()
	if due, err := v.timeOfCopy(v.topicName(), v.topicName(), r.Timestamp); err == nil {
		form.CopiedDue = max(due, 0)
	}
	if err := form.checkSize(); err != nil {
		return v.redisplay(err, func() error { return v.showProduce(produceForm{}) })
	}
	return v.showProduce(form)
}

func (v *visit) showProduce(form produceForm) error {
	t, err := v.writableTopic(v.topicName())
	if err != nil {
		return err
	}
	p := &producePage{
		Topic: t.Topic, TopicID: t.TopicID, Path: topicPath(t.Topic), Formats: formats, Form: form, KeyIndex: t.KeyIndex,
		MayRead: v.rightsOn(catalog.ResourceTopic, t.Topic).Read,
		Encodes: v.checkRegistry() == nil || form.KeyFormat == schemaFormat || form.ValueFormat == schemaFormat,
	}
	command := "produce " + shell(t.Topic)
	if form.KeyFormat == schemaFormat {
		command += form.KeySchema.flags("--key-", subjectOf(t.Topic, schemaclient.Key))
	}
	if form.ValueFormat == schemaFormat {
		command += form.ValueSchema.flags("--", subjectOf(t.Topic, schemaclient.Value))
	}
	if form.Partitioner != "" && form.Partition == "" && t.KeyIndex == "" {
		command += " --partitioner " + shell(form.Partitioner)
	}
	for i := range t.Partitions {
		p.Partitions = append(p.Partitions, strconv.Itoa(i))
	}
	var at row
	if n, _ := fmt.Sscanf(v.r.URL.Query().Get("produced"), "%d-%d", &at.Partition, &at.Offset); n == 2 {
		p.Produced = &at
	}
	return v.show("produce", &pageData{
		Title: "Produce to " + t.Topic, Section: "topics", Command: command, Data: p,
	})
}

// writableTopic returns a topic if the user may produce to it.
func (v *visit) writableTopic(name string) (*protocol.MetadataTopic, error) {
	resp := new(protocol.MetadataResponse)
	if err := v.request(v.r.Context(), &protocol.MetadataRequest{Topics: []string{name}}, resp); err != nil {
		return nil, err
	}
	t := &resp.Topics[0]
	switch {
	case t.Err != nil:
		return nil, t.Err
	case internal(t.TopicID):
		return nil, protocol.NewError(protocol.CodeInvalidRequest, "topic %s is internal and read-only", t.Topic)
	}
	return t, v.identity.Require(v.broker.Catalog().Security, catalog.OperationWrite, catalog.ResourceTopic, t.Topic)
}

// produceRecord appends the record in the form, and redirects so that a reload does not repeat it.
func (v *visit) produceRecord() error {
	t, err := v.writableTopic(v.topicName())
	if err != nil {
		return err
	}
	field := func(name string) string { // browsers send every line break as CRLF
		return strings.ReplaceAll(v.r.PostFormValue(name), "\r\n", "\n")
	}
	form := produceForm{
		Key: field("key"), KeyFormat: v.form("key-format"), Value: field("value"), ValueFormat: v.form("value-format"),
		Headers: field("headers"), HeadersFormat: v.form("headers-format"), Partition: v.form("partition"),
		KeySchema: v.readSchemaChoice(schemaclient.Key), ValueSchema: v.readSchemaChoice(schemaclient.Value),
		Partitioner: v.form("partitioner"), CopiedPartition: v.form("copied-partition"), CopiedKey: v.form("copied-key"),
	}
	if due, err := strconv.ParseInt(v.form("copied-due"), 10, 64); err == nil {
		form.CopiedDue = id.Timestamp(due)
	}
	if v.recreated(t.Topic) {
		return v.redisplay(errRecreated, func() error { return v.showProduce(form) })
	}
	produced, err := v.appendForm(t, form)
	if err != nil {
		return v.redisplay(err, func() error { return v.showProduce(form) })
	}
	return v.redirect(producedPath(t.Topic, produced, form.Partitioner))
}

// producedPath returns the URL that confirms a write. Its form keeps the partitioner.
func producedPath(topic string, p *protocol.ProducedPartition, partitionerName string) string {
	path := fmt.Sprintf("%s/produce?produced=%d-%d", topicPath(topic), p.Partition, p.BaseOffset)
	if partitionerName != "" {
		path += "&partitioner=" + url.QueryEscape(partitionerName)
	}
	return path
}

func (v *visit) appendForm(t *protocol.MetadataTopic, form produceForm) (*protocol.ProducedPartition, error) {
	if !v.r.PostForm.Has("value") && form.ValueFormat != "null" {
		return nil, &formError{"the field 'value' is missing: the form must be URL-encoded"}
	}
	record, err := form.record()
	if err == nil {
		err = v.encodeRecord(t.Topic, form, &record)
	}
	if err == nil {
		record.Timestamp, err = v.timeOfCopy(t.Topic, t.Topic, form.CopiedDue)
	}
	if err != nil {
		return nil, err
	}
	partition, err := form.partition(record.Key, t)
	if err != nil {
		return nil, err
	}
	return v.append(t, partition, record)
}

// append sends one produce request. It never retries: without a producer ID, that could write the
// record twice.
func (v *visit) append(t *protocol.MetadataTopic, partition int32, record protocol.Record) (*protocol.ProducedPartition, error) {
	records := protocol.NewRecordsWriter()
	records.Append(record)
	req := &protocol.ProduceRequest{
		Topic: t.Topic, TopicID: t.TopicID, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: partition, Records: records.Records(), ExpectEnd: protocol.NoOffset}},
	}
	resp := new(protocol.ProduceResponse)
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return nil, err
	}
	if err := resp.Partitions[0].Err; err != nil {
		return nil, err
	}
	return &resp.Partitions[0], nil
}

func (f produceForm) record() (r protocol.Record, err error) {
	r.Timestamp = protocol.NoTimestamp
	if r.Key, err = decodeField("key", f.Key, f.KeyFormat); err != nil {
		return r, err
	}
	if len(r.Key) == 0 && f.KeyFormat != "empty" {
		r.Key = nil
	}
	if r.Value, err = decodeField("value", f.Value, f.ValueFormat); err != nil {
		return r, err
	}
	r.Headers, err = decodeHeaders(f.Headers, f.HeadersFormat)
	return r, err
}

// decodeHeaders parses one header per line.
func decodeHeaders(text, format string) (all []protocol.Header, err error) {
	parse := decodeTextHeader
	if format == "JSON" {
		parse = decodeJSONHeader
	}
	for line := range strings.SplitSeq(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		h, err := parse(line)
		if err != nil {
			return nil, err
		}
		if len(all) == protocol.MaxHeaders {
			return nil, &formError{fmt.Sprintf("too many headers: the limit is %d", protocol.MaxHeaders)}
		}
		all = append(all, h)
	}
	return all, nil
}

func decodeTextHeader(line string) (protocol.Header, error) {
	name, value, ok := strings.Cut(line, ":")
	if !ok || name == "" {
		return protocol.Header{}, &formError{"invalid header " + strconv.Quote(oneLine(line, 40)) + ": must be name:value"}
	}
	return protocol.Header{Name: name, Value: []byte(strings.TrimPrefix(value, " "))}, nil
}

// decodeField returns the bytes of a key or value. They are nil only for the format null.
func decodeField(name, text, format string) ([]byte, error) {
	decoded, err := []byte(text), error(nil)
	switch format {
	case "", "text", schemaFormat: // see encodeRecord
	case "hex":
		decoded, err = hex.DecodeString(strings.Join(strings.Fields(text), ""))
	case "base64":
		decoded, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(text), ""), "="))
	case "null", "empty":
		if text != "" {
			return nil, &formError{"the " + name + " must be empty when its format is " + format}
		}
		if format == "null" {
			return nil, nil
		}
	default:
		return nil, &formError{"invalid " + name + " format: must be one of " + strings.Join(formats, ", ")}
	}
	if err != nil {
		return nil, &formError{"the " + name + " is not valid " + format + ": " + strings.TrimPrefix(err.Error(), "encoding/hex: ")}
	}
	return append([]byte{}, decoded...), nil
}

// partition returns the selected partition, or the automatic one for the key.
func (f produceForm) partition(key []byte, t *protocol.MetadataTopic) (int32, error) {
	if f.Partition != "" {
		return parsePartition(f.Partition, len(t.Partitions))
	}
	if f.CopiedKey == f.keyFingerprint() && !placesKey(t, key) {
		return parsePartition(f.CopiedPartition, len(t.Partitions))
	}
	return automaticPartition(f.Partitioner, key, t)
}

// placesKey reports whether a topic accepts a key only in one partition.
func placesKey(t *protocol.MetadataTopic, key []byte) bool { return t.KeyIndex != "" && len(key) > 0 }

// automaticPartition uses the partitioner of an indexed topic, and otherwise the named one.
func automaticPartition(partitionerName string, key []byte, t *protocol.MetadataTopic) (int32, error) {
	partitions := int32(len(t.Partitions))
	partitioner, err := batch.ParsePartitioner(cmp.Or(t.KeyIndex, partitionerName, batch.Java.String()))
	switch {
	case err != nil:
		return 0, &formError{"invalid partitioner: " + err.Error()}
	case key == nil:
		return rand.Int32N(partitions), nil
	}
	return partitioner.Partition(key, partitions), nil
}

func parsePartition(text string, partitions int) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 || n >= int64(partitions) {
		return 0, &formError{fmt.Sprintf("partition %s does not exist: the topic has partitions 0 to %d",
			oneLine(text, 20), partitions-1)}
	}
	return int32(n), nil
}
