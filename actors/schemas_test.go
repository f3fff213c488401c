package actors

import (
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"strings"
	"testing"

	"troupe/partitions/id"
	"troupe/partitions/schemas"
)

// schemaFrames returns a sample request and response.
func schemaFrames() []namedFrame {
	head := peerRequest{incarnation: 3, number: 0x31, kindNumber: reqSchemas}
	q := &coordinatorCall[schemas.Request, schemas.Response]{kind: &schemaKind, req: &schemas.Delete{Subject: "s"}}
	request := requestFrame(head.incarnation, q.req.At(), q, 0)
	setNumber(request, head.number)
	return []namedFrame{
		{"request 48", request},
		{"answer 48", encodeCoordinated(head, schemas.EncodeResponse(schemas.Response{}), schemas.ErrReferenced)},
	}
}

func (b *testBroker) sendSchemas(req schemas.Request) schemas.Response {
	b.cluster.t.Helper()
	got := &responses[schemas.Response]{}
	b.node.Router().Schemas(req, got.take)
	b.cluster.until("the registry responds", func() bool { return len(got.all) > 0 })
	return got.only(b.cluster.t)
}

func registration(subject, text string) *schemas.Register {
	schema := schemas.Schema{GUID: md5.Sum([]byte(text)), Hash: sha256.Sum256([]byte(text)), Text: text}
	return &schemas.Register{Subject: subject, Schema: schema}
}

func TestSchemasSurviveFailover(t *testing.T) {
	c, _ := newGroupsCluster(t)
	partition := id.Partition{Topic: schemas.TopicID}
	if resp := c.brokers[0].sendSchemas(&schemas.GetSubject{Subject: "a"}); resp.Err != nil || resp.NextID != 1 ||
		c.brokers[0].node.Router().Catalog().Topics.At(schemas.TopicID) != nil {
		t.Fatalf("a read of the empty registry returned %+v, or created the topic", resp)
	}
	large := strings.Repeat("x", schemas.MaxSchemaBytes)
	if resp := c.brokers[0].sendSchemas(registration("a", large)); resp.Err != nil {
		t.Fatal(resp.Err)
	}
	for _, b := range c.brokers {
		if err := b.sendSchemas(registration("a", "y")).Err; !errors.Is(err, schemas.ErrStale) {
			t.Errorf("a stale registration through broker %d: %v", b.id, err)
		}
	}

	dead := c.leader(partition)
	dead.kill()
	c.leader(partition)
	if resp := c.brokers[dead.id%3].sendSchemas(registration("b", "y")); resp.Err != nil || resp.Versions[0].ID != 2 {
		t.Fatalf("after the failover: %+v, %v", resp.Versions, resp.Err)
	}
	dead.start()
	c.until("restarted", func() bool { return len(dead.ready) == 1 })
	c.leader(partition)
	for _, b := range c.brokers {
		resp := b.sendSchemas(&schemas.GetSchemas{IDs: []schemas.ID{1, 2}})
		if len(resp.Schemas) != 1 || resp.Schemas[0].Text != large || !resp.More {
			t.Errorf("broker %d returned %d schemas, more %v, error %v", b.id, len(resp.Schemas), resp.More, resp.Err)
		}
	}
}
