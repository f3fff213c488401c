package simulation

import (
	"cmp"
	"slices"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/gateway/native"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/schemas"
	"troupe/simulation/internal/hosting"
)

// hostedGateway is the state that all sessions of a hosted cluster share.
type hostedGateway struct {
	limits exchange.Limits
	// policy admits clients without a login, the operator, and the users that clients create.
	policy *access.Policy
	// members lists the group members that each machine has had.
	members map[*hosting.Machine][]groupMember
}

type groupMember struct{ group, id string }

func newHostedGateway() hostedGateway {
	key := []byte("simulated cluster")
	var credentials []catalog.Credential
	operators := func() []catalog.Credential {
		if credentials == nil { // they are slow to derive, and most runs need none
			credentials = access.OperatorCredentials(key, hosting.Password)
		}
		return credentials
	}
	return hostedGateway{
		limits: exchange.Limits{}.WithDefaults(), policy: &access.Policy{Open: true, Key: key, Operators: operators},
		members: map[*hosting.Machine][]groupMember{},
	}
}

// begin returns the production session for a connection, configured as a broker is by default.
func (g hostedGateway) begin(c *hostedConn, send func(exchange.Reply), hangUp func(error)) session {
	b := c.broker
	router := memberWatcher{readRecorder{b.router(), b}, func(m groupMember) {
		if known := g.members[c.machine]; m.id != "" && !slices.Contains(known, m) {
			g.members[c.machine] = append(known, m)
		}
	}}
	config := exchange.ConnConfig{
		Broker: c.handler.Observe(router), Limits: g.limits, Shared: exchange.NewShared(g.limits, 1),
		Client: c.machine.Name, Identity: g.policy.Begin(access.Peer{Host: c.machine.Name}),
		Send: send, HangUp: hangUp, Run: func(f func()) { f() },
	}
	if c.protocol == hosting.Native {
		return native.Begin(config)
	}
	s := kafkaSession{kafka.NewSession(config, kafka.Protocol{
		Numbers: mappedPorts{kafka.Advertised{Here: b.listener()}, c.machine.Ports}, CreatesTopics: true,
		FetchSessions: b.fetchSessions, ShareSessions: b.shareSessions,
	}), config.Shared}
	if h, ok := c.handler.(hosting.ErrorHandler); ok {
		return versionWatcher{s, h}
	}
	return s
}

// versionWatcher reports the requests that a session refuses for their API or version.
type versionWatcher struct {
	kafkaSession
	handler hosting.ErrorHandler
}

// Receive handles a request.
func (w versionWatcher) Receive(payload []byte) (reserved int, err error) {
	if request := w.Unsupported(payload); request != "" {
		w.handler.Unsupported(request)
	}
	return w.kafkaSession.Receive(payload)
}

// mappedPorts advertises the brokers at the ports that one machine uses for them.
type mappedPorts struct {
	kafka.Numbers
	ports map[int32]int32
}

// Look implements kafka.Numbers.
func (m mappedPorts) Look(b exchange.Broker) kafka.View {
	v := m.Numbers.Look(b)
	for i := range v.Brokers {
		v.Brokers[i].Port = cmp.Or(m.ports[v.Brokers[i].Port], v.Brokers[i].Port)
	}
	return v
}

// memberWatcher reports the consumer group members that use a connection.
type memberWatcher struct {
	readRecorder
	seen func(groupMember)
}

// Coordinate implements exchange.Broker.
func (w memberWatcher) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	return w.CoordinateGuarded(q, nil, done)
}

// CoordinateGuarded implements exchange.Broker.
func (w memberWatcher) CoordinateGuarded(q groups.Request, g exchange.Guard, done func(groups.Answer)) (giveUp func()) {
	switch q := q.(type) {
	case *groups.ClassicSync:
		w.seen(groupMember{q.Group, q.Member})
	case *groups.Beat:
		w.seen(groupMember{q.Group, q.Member})
	}
	return w.readRecorder.CoordinateGuarded(q, g, done)
}

// An eviction is retried every evictionRetry while the machine is isolated.
const evictionRetry = 250 * time.Millisecond

// Evict implements hosting.Cluster.
func (h *host) Evict(m *hosting.Machine) {
	for _, member := range h.gateway.members[m] {
		h.evict(m, member, 0)
	}
}

// evict sends a Leave through one broker after another, until the coordinator has responded.
func (h *host) evict(m *hosting.Machine, member groupMember, attempt int) {
	left := false
	brokers := h.world.cluster.brokers
	if b := brokers[attempt%len(brokers)]; b.Up() && !b.instance.Paused() {
		leave := &groups.Leave{Group: member.group, Members: []groups.Leaving{{Member: member.id}}}
		b.node.Router().Coordinate(leave, func(a groups.Answer) { left = a.Refused() == nil })
	}
	h.After(evictionRetry, func() {
		if !left && m.Isolated > 0 {
			h.evict(m, member, attempt+1)
		}
	})
}

// hostedSchemaTimeout ends a request whose broker has gone down.
const hostedSchemaTimeout = 10 * time.Second

// Catalog implements hosting.SchemaHost.
func (h *host) Catalog() *catalog.State { return h.world.operator.catalog() }

// Schemas implements hosting.SchemaHost.
func (h *host) Schemas(req schemas.Request, done func(schemas.Response)) {
	answered := false
	once := func(resp schemas.Response) {
		if !answered {
			answered = true
			done(resp)
		}
	}
	h.After(hostedSchemaTimeout, func() { once(schemas.Response{Err: partitions.ErrOutcomeUnknown}) })
	for _, b := range h.world.cluster.brokers {
		if b.Up() && !b.instance.Paused() {
			b.node.Router().Schemas(req, once)
			return
		}
	}
}
