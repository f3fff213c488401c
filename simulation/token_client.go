package simulation

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// tokenClient logs in with tokens, and lists the ACLs again and again, one request at a time.
//
// No request that it sends after its token's expiry may be served (token-outlived), and none may get
// an authorization error (token-denied). If it renews its login within the lifetime that the broker
// has returned, its connection must stay open (token-renewal).
type tokenClient struct {
	world    *World
	broker   *Broker
	node     id.Node // of broker, at the start
	protocol tokenProtocol
	issuer   *tokenProvider
	random   *rand.Rand
	instance *engine.Life
	name     string
	renews   bool // otherwise it ignores the lifetime, and reconnects when the broker hangs up
	stopped  bool

	wire    *Wire
	handle  func(payload []byte) // for the next response
	expires id.Timestamp         // of the session's token
	renewAt time.Duration        // 0 if the broker has returned no lifetime

	logins, served int
}

// tokenProtocol has the messages of a tokenClient. Frames lack their length.
type tokenProtocol interface {
	fmt.Stringer
	begin(exchange.ConnConfig) session
	// handshake precedes each login.
	handshake() []byte
	login(message []byte) []byte
	// lifetime parses the response to login.
	lifetime(payload []byte) (time.Duration, error)
	request() []byte
	// outcome parses the response to request. Neither result is set for other errors.
	outcome(payload []byte) (served, denied bool)
}

// String describes the client for a violation report.
func (c *tokenClient) String() string {
	return fmt.Sprintf("%s (%v protocol, at %s)", c.name, c.protocol, c.broker.name)
}

func (c *tokenClient) connect() {
	router := c.broker.router()
	now := func() time.Time { return time.UnixMilli(int64(router.Now().Time)) }
	policy, limits := &access.Policy{Tokens: &access.Tokens{Keys: c.issuer, Now: now}}, gateway.Limits{}.WithDefaults()
	c.wire = c.broker.accept(c, c.name, c.instance, true, func(send func(exchange.Reply), hangUp func(error)) session {
		return c.protocol.begin(exchange.ConnConfig{
			Broker: router, Limits: limits, Shared: exchange.NewShared(limits, 1), Send: send, HangUp: hangUp,
			Identity: policy.Begin(access.Peer{Encrypted: true}), Run: func(f func()) { f() },
		})
	})
	c.logIn()
}

func (c *tokenClient) call(frame []byte, handle func(payload []byte)) {
	c.handle = handle
	c.wire.Send(frame)
}

func (c *tokenClient) logIn() {
	c.call(c.protocol.handshake(), func([]byte) {
		expires := (c.world.scheduler.Time()/1000 + 4) * 1000 // in 3 to 4 s
		message := "n,,\x01auth=Bearer " + c.issuer.token(c.name, expires) + "\x01\x01"
		c.call(c.protocol.login([]byte(message)), func(payload []byte) {
			lifetime, err := c.protocol.lifetime(payload)
			if err != nil {
				c.world.violate(oracle.NewViolation("token-renewal", "%v cannot log in with a valid token: %v", c, err))
				return
			}
			c.world.trace.Event(c.name, "logged in", "for %v", lifetime)
			if c.logins, c.expires, c.renewAt = c.logins+1, expires, 0; lifetime > 0 {
				c.renewAt = c.world.scheduler.Now() + lifetime*9/10
			}
			c.next()
		})
	})
}

// next sends a request after a pause, or logs in again if that is due.
func (c *tokenClient) next() {
	c.world.scheduler.At(c.wire.instance, time.Duration(engine.Between(c.random, 50, 600))*time.Millisecond, func() {
		switch {
		case c.stopped:
		case c.renews && c.renewAt != 0 && c.world.scheduler.Now() >= c.renewAt:
			c.logIn()
		default:
			c.list()
		}
	})
}

func (c *tokenClient) list() {
	late := time.Duration(c.world.scheduler.Time()-c.expires) * time.Millisecond
	c.call(c.protocol.request(), func(payload []byte) {
		switch served, denied := c.protocol.outcome(payload); {
		case served && late > 0:
			c.world.violate(oracle.NewViolation("token-outlived", "%v was served %v after its token expired", c, late))
		case denied:
			c.world.violate(oracle.NewViolation("token-denied", "%v got an authorization error, although its "+
				"token's group has the permission", c))
		case served:
			c.served++
		}
		c.next()
	})
}

func (c *tokenClient) received(payload []byte) { c.handle(payload) }
func (c *tokenClient) emitted([]byte)          {}

func (c *tokenClient) hungUp() {
	switch {
	case c.stopped || c.brokerLeft():
	case c.renews:
		c.world.violate(oracle.NewViolation("token-renewal", "%v was disconnected, although it renews its login in time", c))
	default:
		c.connect()
	}
}

// nativeTokens is the tokenProtocol for the native protocol.
type nativeTokens struct{}

// String implements tokenProtocol.
func (nativeTokens) String() string { return "native" }

func (nativeTokens) begin(c exchange.ConnConfig) session { return native.Begin(c) }

func (nativeTokens) handshake() []byte {
	return protocol.EncodeRequest(1, &protocol.HelloRequest{}).Payload()
}

func (nativeTokens) login(message []byte) []byte {
	return protocol.EncodeRequest(1, &protocol.AuthenticateRequest{Mechanism: "OAUTHBEARER", Data: message}).Payload()
}

func (nativeTokens) lifetime(payload []byte) (time.Duration, error) {
	header, body, err := protocol.ParseResponse(payload)
	panicOnError(err)
	if header.Err != nil {
		return 0, header.Err
	}
	var resp protocol.AuthenticateResponse
	if panicOnError(body.Decode(&resp)); !resp.Done {
		return 0, fmt.Errorf("challenge %s", resp.Data)
	}
	return time.Duration(resp.LifetimeMillis) * time.Millisecond, nil
}

func (nativeTokens) request() []byte {
	return protocol.EncodeRequest(1, &protocol.ListRulesRequest{}).Payload()
}

func (nativeTokens) outcome(payload []byte) (served, denied bool) {
	header, _, err := protocol.ParseResponse(payload)
	panicOnError(err)
	return header.Err == nil, header.Err != nil && header.Err.Code == protocol.CodeNotAuthorized
}

// kafkaTokens is the tokenProtocol for Kafka's protocol. It uses version 1 of each request, whose
// response follows the correlation ID directly.
type kafkaTokens struct{}

// String implements tokenProtocol.
func (kafkaTokens) String() string { return "Kafka" }

func (kafkaTokens) begin(c exchange.ConnConfig) session {
	return kafkaSession{kafka.NewSession(c, kafka.Protocol{Numbers: kafka.Advertised{}}), c.Shared}
}

func (kafkaTokens) encode(r kmsg.Request) []byte {
	r.SetVersion(1)
	return kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:]
}

func (k kafkaTokens) handshake() []byte {
	return k.encode(&kmsg.SASLHandshakeRequest{Mechanism: "OAUTHBEARER"})
}

func (k kafkaTokens) login(message []byte) []byte {
	return k.encode(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: message})
}

func (kafkaTokens) lifetime(payload []byte) (time.Duration, error) {
	resp := kmsg.SASLAuthenticateResponse{Version: 1}
	if panicOnError(resp.ReadFrom(payload[4:])); resp.ErrorCode != 0 || len(resp.SASLAuthBytes) > 0 {
		return 0, fmt.Errorf("error code %d, challenge %q", resp.ErrorCode, resp.SASLAuthBytes)
	}
	return time.Duration(resp.SessionLifetimeMillis) * time.Millisecond, nil
}

func (k kafkaTokens) request() []byte {
	return k.encode(&kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	})
}

func (kafkaTokens) outcome(payload []byte) (served, denied bool) {
	const clusterAuthorizationFailed = 31
	resp := kmsg.DescribeACLsResponse{Version: 1}
	panicOnError(resp.ReadFrom(payload[4:]))
	return resp.ErrorCode == 0, resp.ErrorCode == clusterAuthorizationFailed
}

// brokerLeft reports whether a pending decommission has removed the client's broker.
func (c *tokenClient) brokerLeft() bool {
	n := c.world.operator.catalog().Nodes[c.node]
	return n != nil && n.State == catalog.Gone
}
