package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// registryTimeouts limit how long a page waits for the schema registry.
type registryTimeouts struct {
	page    time.Duration // for what the page is about
	details time.Duration // for what the page can do without, including decoding
}

var defaultRegistryTimeouts = registryTimeouts{page: 10 * time.Second, details: 2 * time.Second}

var errRegistryTimeout = &schemaclient.Error{
	Status: http.StatusServiceUnavailable, Message: "the schema registry did not respond in time",
}

// registryConn calls the schema registry as the page's user. It has a conversation of its own,
// because a timeout ends a conversation and the page must go on.
type registryConn struct {
	config       exchange.ConnConfig
	conversation *conversation // nil before the first call and after a timeout
	turn         *pace         // whose turn the caller holds, or nil; it is released while a call waits
}

// call implements schemaclient.Transport.
func (c *registryConn) call(ctx context.Context, method, path string, body []byte) (int, []byte, error) {
	defer c.releaseTurn(ctx)()
	return c.send(ctx, method, path, body)
}

// releaseTurn lets other pages work until the caller calls resume.
func (c *registryConn) releaseTurn(ctx context.Context) (resume func()) {
	if c.turn == nil {
		return func() {}
	}
	c.turn.end(ctx)
	return func() { _ = c.turn.begin(context.WithoutCancel(ctx)) } // fails only if canceled
}

// send is like call, but leaves the turn alone.
func (c *registryConn) send(ctx context.Context, method, path string, body []byte) (int, []byte, error) {
	if ctx.Err() != nil {
		return 0, nil, errRegistryTimeout
	}
	var err error
	if c.conversation == nil {
		c.conversation, err = openConversation(ctx, c.config)
	}
	resp := new(protocol.RegistryResponse)
	if err == nil {
		err = c.conversation.request(ctx, &protocol.RegistryRequest{Method: method, Path: path, Body: body}, resp)
	}
	if err != nil && !rejected(err) {
		c.close()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errRegistryTimeout
	}
	return int(resp.Status), resp.Body, err
}

func (c *registryConn) close() {
	if c.conversation != nil {
		c.conversation.close()
		c.conversation = nil
	}
}

// registryClient returns a client for the page's user.
func (v *visit) registryClient() *schemaclient.Client { return schemaclient.New(v.registry.call) }

// withSchemaTurn runs work, which parses schemas or converts a record. Pages take turns at that,
// which bounds the CPU time and the memory of all of them together.
func (v *visit) withSchemaTurn(ctx context.Context, work func() error) error {
	if v.schemaWork.begin(ctx) != nil {
		return protocol.NewError(protocol.CodeThrottled, "other pages on this broker are busy with large schemas or "+
			"records; try again in a moment")
	}
	v.registry.turn = v.schemaWork
	defer func() {
		v.registry.turn = nil
		v.schemaWork.end(ctx)
	}()
	return work()
}

var errRegistryEmpty = errors.New("the schema registry has no schemas")

// checkRegistry returns an error if the catalog shows that there are no schemas.
func (v *visit) checkRegistry() error {
	if v.broker.Catalog().Topic(schemas.TopicName) == nil {
		return errRegistryEmpty
	}
	return nil
}

// registryStatus returns the HTTP status and page title for an error of the registry.
func registryStatus(e *schemaclient.Error) (status int, title string) {
	switch {
	case e.Status == http.StatusNotFound:
		return e.Status, "Not found"
	case e.Status == http.StatusForbidden:
		return e.Status, "Not authorized"
	case e.Status == http.StatusTooManyRequests || e.Status >= http.StatusInternalServerError:
		return http.StatusServiceUnavailable, "Temporarily unavailable"
	}
	return http.StatusBadRequest, "Request rejected"
}

// subjectOf returns the subject that serializers use for a topic's keys or values by default.
func subjectOf(topic string, part schemaclient.Part) string { return topic + "-" + part.String() }

// topicOf is the inverse of subjectOf. It returns "" for other names.
func topicOf(subject string) string {
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(subject, suffix); ok {
			return topic
		}
	}
	return ""
}

// subjectsOf returns those of a topic's two subjects that exist and that the user may read.
func (v *visit) subjectsOf(topic string) (subjects []string, err error) {
	if v.checkRegistry() != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.details/2)
	defer cancel()
	for _, part := range []schemaclient.Part{schemaclient.Key, schemaclient.Value} {
		subject := subjectOf(topic, part)
		if !v.identity.MaySubject(v.broker.Catalog().Security, catalog.OperationRead, subject) {
			continue // a request would be audited as a denial
		}
		if _, err := v.registryClient().Versions(ctx, subject, false); err == nil {
			subjects = append(subjects, subject)
		} else if !schemaclient.IsNotFound(err) {
			return nil, err
		}
	}
	return subjects, nil
}

// findVersion returns a live version that has the schema of a decoded key or value, preferably in
// the given subject. It returns nil if the user can see none.
func (v *visit) findVersion(ctx context.Context, d *schemaclient.Decoded, subject string) *schemaclient.SubjectVersion {
	c, id := v.registryClient(), d.ID
	if id == 0 {
		var ids []struct{ ID int }
		if c.Do(ctx, http.MethodGet, "/schemas/guids/"+d.GUID+"/ids", nil, &ids) != nil || len(ids) == 0 {
			return nil
		}
		id = ids[0].ID
	}
	uses, err := c.UsesOf(ctx, id)
	if err != nil || len(uses) == 0 {
		return nil
	}
	return &uses[max(0, slices.IndexFunc(uses, func(u schemaclient.SubjectVersion) bool { return u.Subject == subject }))]
}

// formatName returns the usual name of a schema type.
func formatName(schemaType string) string {
	switch schemaType {
	case "AVRO":
		return "Avro"
	case "PROTOBUF":
		return "Protobuf"
	case "JSON":
		return "JSON Schema"
	}
	return oneLine(schemaType, nameCharacters)
}
