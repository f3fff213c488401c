package rest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const v2Prefix = "application/vnd.kafka"

// v2Request is the body of Confluent's produce request. The json and binary formats ignore the schemas.
type v2Request struct {
	Records       boundedList[*v2Record] `json:"records"`
	KeySchema     json.RawMessage        `json:"key_schema"`
	KeySchemaID   json.RawMessage        `json:"key_schema_id"`
	ValueSchema   json.RawMessage        `json:"value_schema"`
	ValueSchemaID json.RawMessage        `json:"value_schema_id"`
}

type v2Record struct {
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
	Partition *int32          `json:"partition"`
}

type v2Response struct {
	Offsets       []v2Result `json:"offsets"`
	KeySchemaID   *int       `json:"key_schema_id"`
	ValueSchemaID *int       `json:"value_schema_id"`
}

type v2Result struct {
	Partition *int32     `json:"partition"`
	Offset    *id.Offset `json:"offset"`
	ErrorCode *int       `json:"error_code"`
	Error     *string    `json:"error"`
}

// The error codes of a record.
const (
	v2NotRetriable = 1
	v2Retriable    = 2
)

// produceV2 serves POST /topics/T and /topics/T/partitions/P.
func (c *call) produceV2() (err error) {
	if err := c.refuseIgnoredPromises(); err != nil {
		return err
	}
	w, partition := &write{call: c, expectEnd: protocol.NoOffset}, int32(anyPartition)
	if c.partition != "" {
		if partition, err = c.pathPartition(); err != nil {
			return err
		}
	}
	w.topic, err = c.findTopic(catalog.OperationWrite, 0, 0)
	binary, typeErr := v2Format(c.mediaType())
	missing := errors.Is(err, protocol.CodeUnknownTopic) && c.CreateTopics && typeErr == nil
	if err != nil && !missing {
		return err
	}
	if typeErr != nil {
		return typeErr
	}
	body, err := c.readBody()
	if err != nil {
		return err
	}
	err = w.load(body, bytes.Count(body, []byte("{")), 0, func() ([]record, error) {
		return parseV2(body, binary, partition, c.Broker.Now().Time)
	})
	if err == nil && missing {
		w.topic, err = c.createTopic()
	}
	if err == nil {
		err = w.prepare()
	}
	if err != nil {
		return err
	}
	f := w.run()
	if f == nil {
		return c.reply(http.StatusOK, v2Response{Offsets: v2Results(w.reported())})
	}
	if f.status == http.StatusServiceUnavailable {
		f.Offsets = v2Results(w.reported())
	}
	return f
}

// refuseIgnoredPromises refuses the parameters of Troupe's own route that it would be harmful to ignore.
func (c *call) refuseIgnoredPromises() error {
	if c.r.URL.RawQuery == "" {
		return nil
	}
	query, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil {
		return invalidf("invalid query: %v; for parameters, use POST /v1/topics/TOPIC/records", err)
	}
	for _, name := range []string{"in", "at", "expect_end"} {
		if query.Has(name) {
			return invalidf("this route has no parameter %s; use POST /v1/topics/TOPIC/records", name)
		}
	}
	return nil
}

// v2Format reports whether a content type means base64 or JSON. One that names neither is refused,
// because short texts such as "shipped" are valid base64.
func v2Format(mediaType string) (binary bool, err error) {
	format, vendor := strings.CutPrefix(mediaType, v2Prefix)
	format, isJSON := strings.CutSuffix(format, "+json")
	switch format = strings.TrimSuffix(strings.TrimSuffix(format, ".v2"), ".v1"); {
	case !vendor || !isJSON:
	case format == ".binary" || format == ".json":
		return format != ".json", nil
	case format == ".avro" || format == ".protobuf" || format == ".jsonschema":
		return false, unsupportedf("this route has only the formats json and binary; to encode with a schema, use " +
			"POST /v1/topics/TOPIC/records?schema=SUBJECT")
	}
	return false, unsupportedf("unsupported Content-Type %.64q: use %[2]s.json.v2+json for JSON keys and values, or "+
		"%[2]s.binary.v2+json for base64", mediaType, v2Prefix)
}

func parseV2(body []byte, binary bool, partition int32, now id.Timestamp) ([]record, error) {
	const shape = `{"records":[{"key":...,"value":...,"partition":0}]}`
	req := v2Request{Records: boundedList[*v2Record]{limit: maxWriteRecords}}
	if err := decodeJSON(body, &req, "records", shape); err != nil {
		return nil, err
	}
	if len(req.Records.elements) == 0 {
		return nil, failf(http.StatusUnprocessableEntity, "INVALID_REQUEST", "the body has no records; expected %s", shape)
	}
	records := make([]record, len(req.Records.elements))
	for i, given := range req.Records.elements {
		if given == nil {
			return nil, invalidf("record %d is null; expected %s", i+1, shape)
		}
		r := &records[i]
		if r.time, r.partition = now, partition; given.Partition != nil && partition == anyPartition {
			if r.partition = *given.Partition; r.partition < 0 {
				return nil, invalidf("record %d: the partition must not be negative", i+1)
			}
		}
		if given.Partition != nil && *given.Partition != r.partition {
			return nil, invalidf("record %d has partition %d, but the path has %d", i+1, *given.Partition, r.partition)
		}
		var keyErr, valueErr error
		r.key, keyErr = v2Bytes(given.Key, binary)
		r.value, valueErr = v2Bytes(given.Value, binary)
		if keyErr != nil || valueErr != nil {
			return nil, invalidf("record %d: the binary format needs base64 strings as key and value; for JSON, use "+
				"the Content-Type %s.json.v2+json", i+1, v2Prefix)
		}
		if !binary && r.key != nil {
			if r.key, keyErr = normalizeKey(r.key); keyErr != nil {
				return nil, invalidRecord(fmt.Sprintf("record %d", i+1), keyErr)
			}
		}
	}
	return records, nil
}

// v2Bytes returns the stored form of a key or value. JSON is stored without white space, and a string keeps
// its quotes.
func v2Bytes(raw json.RawMessage, binary bool) ([]byte, error) {
	if raw == nil || string(raw) == "null" {
		return nil, nil
	}
	if !binary {
		compact := bytes.NewBuffer(make([]byte, 0, len(raw)))
		err := json.Compact(compact, raw)
		return compact.Bytes(), err
	}
	var text string
	if err := json.Unmarshal(raw, &text); err != nil {
		return nil, err
	}
	return base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=\r\n"))
}

func v2Results(records []record) []v2Result {
	results, reported := make([]v2Result, len(records)), map[*protocol.Error]bool{}
	for i := range records {
		r := &records[i]
		if r.err == nil {
			results[i] = v2Result{Partition: &r.partition, Offset: &r.offset}
			continue
		}
		code, text := v2NotRetriable, r.err.Name
		if r.err.Retriable || r.err.Outcome() != protocol.NotDone {
			code = v2Retriable
		}
		if !reported[r.err] { // thousands of records can share one long message
			text, reported[r.err] = r.err.Error(), true
		}
		results[i] = v2Result{ErrorCode: &code, Error: &text}
	}
	return results
}

// createTopic creates the topic in the path with the cluster's defaults.
func (c *call) createTopic() (*catalog.Topic, error) {
	owned := make(chan bool, 1)
	if exchange.OwnedByStreams(c.Broker, id.Topic(c.name), func(is bool) { owned <- is }); <-owned {
		return nil, failf(http.StatusServiceUnavailable, "UNAVAILABLE", "%s does not exist, and may be an internal topic of a "+
			"Kafka Streams application, which creates it when it runs", c.subject())
	}
	partitions, _ := c.Broker.Catalog().ClusterNumber(catalog.NumPartitions)
	req := &protocol.CreateTopicRequest{Topic: c.name, Partitions: int32(max(partitions, 1))}
	err := c.retry(func() error { return c.request(req, new(protocol.CreateTopicResponse)) })
	if err != nil && !errors.Is(err, protocol.CodeTopicExists) {
		return nil, err
	}
	return c.findTopic(catalog.OperationWrite, 0, 0)
}
