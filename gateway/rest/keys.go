package rest

import (
	"cmp"
	"encoding/hex"
	"math"
	"net/http"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// maxKeyBytes bounds a key in a path, after decoding.
const maxKeyBytes = 1 << 10

// pathKey returns the key in the path.
func (c *call) pathKey() (key []byte, err error) {
	switch encoding := c.query.Get("key_encoding"); {
	case !c.query.Has("key_encoding"):
		key = []byte(c.key)
	case encoding != "hex":
		return nil, invalidf("invalid value %.64q for key_encoding: must be hex", encoding)
	default:
		if key, err = hex.DecodeString(c.key); err != nil {
			return nil, invalidf("the key %.64q is not hexadecimal", c.key)
		}
	}
	if len(key) > maxKeyBytes {
		return nil, invalidf("the key has %d bytes, but one in a URL can have at most %d", len(key), maxKeyBytes)
	}
	return key, nil
}

// etag returns the entity tag of a key's version: a cursor for the key's partition.
func (c *call) etag(era uint64, topic id.TopicID, partition int32, version id.Offset) string {
	at := cursor{
		issuer: issuer{c.cluster(), era}, topic: topic, selected: true, partitions: []int32{partition}, offsets: []id.Offset{version},
	}
	return `"` + at.String() + `"`
}

// readKey reads a page of the key in the path. It sets the ETag if the page reaches the key's newest record.
func (c *call) readKey(req protocol.ReadKeyRequest) (*protocol.ReadKeyResponse, error) {
	defer c.endWaitsOnStop()()
	key, err := c.pathKey()
	if err == nil {
		err = c.awaitEra()
	}
	if err != nil {
		return nil, err
	}
	req.Topic, req.Key = c.name, key
	resp, era := new(protocol.ReadKeyResponse), uint64(0)
	err = c.retryByKey(func() error {
		if err := c.awaitQuota(); err != nil {
			return err
		}
		era = c.Broker.Catalog().Era() // before the read: an ETag with an earlier era is merely refused
		return c.session.RequestAndHold(c.r.Context(), &req, resp)
	})
	if err == nil {
		err = c.checkSession()
	}
	if err == nil && resp.Version != protocol.NoOffset {
		c.w.Header()["ETag"] = []string{c.etag(era, resp.TopicID, resp.Partition, resp.Version)}
	}
	return resp, err
}

// retryByKey is retry with the shorter timeout of requests by key, for which a caller usually waits.
func (c *call) retryByKey(attempt func() error) error {
	for b := (backoff{deadline: time.Now().Add(keyRetryTimeout)}); ; {
		if err := attempt(); !temporary(err) || !c.sleep(&b) {
			return err
		}
	}
}

// getKey serves GET /v1/topics/T/keys/K.
func (c *call) getKey() error {
	req := protocol.ReadKeyRequest{After: protocol.NoOffset, Before: protocol.NoOffset, NewestFirst: true, Limit: 1}
	resp, err := c.readKey(req)
	if err != nil {
		return err
	}
	if !resp.Current {
		return failf(http.StatusServiceUnavailable, "NOT_READY", "the index of %s is being rebuilt after a compaction pass", c.subject())
	}
	found := false
	err = c.eachKeyRecord(resp, func(r *client.Record) error {
		if found = r.Value != nil; !found {
			return nil
		}
		members := `"version":` + strconv.FormatInt(int64(r.Offset), 10) + ","
		if resp.Misplaced > 0 || resp.Lost {
			members += `"complete":false,`
		}
		return c.appendRecord(members, r)
	})
	switch {
	case err != nil:
		return err
	case found:
		return c.endBody()
	case resp.Misplaced > 0:
		delete(c.w.Header(), "ETag")
		return protocol.MisplacedKeysError(c.name, resp.Misplaced)
	}
	f := failf(http.StatusNotFound, "UNKNOWN_KEY", "%s has no record with this key", c.subject())
	if resp.Version != protocol.NoOffset {
		f = failf(http.StatusNotFound, "UNKNOWN_KEY", "the key was deleted from %s at offset %d", c.subject(), resp.Version)
	}
	if resp.Lost {
		f.Complete, f.Message = new(false), f.Message+", but its partition has lost records in a recovery, a repair or a failover"
	}
	return f
}

// endBody writes the rest of a successful response.
func (c *call) endBody() error {
	if c.out = append(c.out, '\n'); !c.started {
		return c.send(http.StatusOK, c.out)
	}
	return c.spill(0)
}

// keyHistory serves GET /v1/topics/T/keys/K/records.
func (c *call) keyHistory() error {
	req, err := c.historyRequest()
	if err != nil {
		return err
	}
	resp, err := c.readKey(req)
	if err != nil {
		return err
	}
	c.out = append(c.out, `{"records":[`...)
	separator := "\n"
	err = c.eachKeyRecord(resp, func(r *client.Record) error {
		c.out, separator = append(c.out, separator...), ",\n"
		return c.appendRecord("", r)
	})
	if err != nil {
		return err
	}
	c.out = strconv.AppendBool(append(c.out, "\n"+`],"complete":`...), resp.Complete)
	c.out = strconv.AppendBool(append(c.out, `,"end":`...), !resp.More)
	if resp.More {
		c.out = strconv.AppendInt(append(c.out, `,"next":`...), int64(resp.Next), 10)
	}
	if resp.Version != protocol.NoOffset {
		c.out = strconv.AppendInt(append(c.out, `,"version":`...), int64(resp.Version), 10)
	}
	c.out = append(c.out, '}')
	return c.endBody()
}

func (c *call) historyRequest() (req protocol.ReadKeyRequest, err error) {
	after, afterErr := c.number("after", int64(protocol.NoOffset), int64(protocol.NoOffset), math.MaxInt64-1)
	before, beforeErr := c.number("before", int64(protocol.NoOffset), 0, math.MaxInt64-1)
	limit, limitErr := c.number("limit", protocol.MaxKeyRecords, 1, protocol.MaxKeyRecords)
	order := c.query.Get("order")
	if c.query.Has("order") && order != "newest" && order != "oldest" {
		return req, invalidf("invalid value %.64q for order: must be oldest or newest", order)
	}
	req = protocol.ReadKeyRequest{After: id.Offset(after), Before: id.Offset(before), NewestFirst: order == "newest", Limit: int32(limit)}
	return req, cmp.Or(afterErr, beforeErr, limitErr)
}

func (c *call) eachKeyRecord(resp *protocol.ReadKeyResponse, visit func(*client.Record) error) error {
	out := client.Record{Topic: c.name, Partition: resp.Partition}
	for rec := range resp.Records.All() {
		setRecord(&out, &rec)
		if err := visit(&out); err != nil {
			return err
		}
	}
	return nil
}
