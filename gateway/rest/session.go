package rest

import (
	"cmp"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/inprocess"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// clientIDHeader names the client for quotas and in the list of clients.
	clientIDHeader  = "Troupe-Client-Id"
	defaultClientID = "http"
	maxNameBytes    = 128 // of a client ID, and of the name and version of its software
)

// session is the native session of one connection and user. A proxy may send the requests of many users
// over one connection, so it is replaced whenever the credentials, the users or the ACLs differ.
type session struct {
	*inprocess.Conn
	config exchange.ConnConfig
	end    func()

	// The session is valid for these.
	authorization, clientID, userAgent string
	security                           *catalog.Security

	pausedUntil time.Time     // by a quota
	schemas     [2]partSchema // the last ones used, by part
}

func (c *connection) endSession() {
	if s := c.session; s != nil {
		s.Close()
		s.end()
		c.session = nil
	}
}

// logIn authenticates the request, and sets its session.
func (c *call) logIn() error {
	header, security, s := c.r.Header, c.Broker.Catalog().Security, c.conn.session
	authorization, clientID := header.Get("Authorization"), cmp.Or(header.Get(clientIDHeader), defaultClientID)
	same := s != nil && s.security == security && s.clientID == clientID && s.userAgent == c.r.UserAgent() &&
		subtle.ConstantTimeCompare([]byte(s.authorization), []byte(authorization)) == 1 &&
		!s.config.Identity.Expired(security, c.Broker.Now().Elapsed)
	// A password is checked each time, so that the rate limit also covers guesses through a proxy.
	if same && (authorization == "" || s.config.Identity.HasToken()) {
		c.session = s
		return nil
	}
	client, status, message := c.Port.Authenticate(c.w.Header(), c.r)
	if client == nil {
		return failf(status, loginErrors[status], "%s", message)
	}
	if !same {
		c.conn.endSession()
		var err error
		if s, err = c.openSession(client, clientID); err != nil {
			return err
		}
		s.authorization, s.clientID, s.userAgent, s.security = authorization, clientID, c.r.UserAgent(), security
	}
	c.session, c.conn.session = s, s
	return nil
}

var loginErrors = map[int]string{
	http.StatusUnauthorized: "LOGIN_REQUIRED", http.StatusForbidden: "LOGIN_FAILED",
	http.StatusTooManyRequests: "THROTTLED", http.StatusServiceUnavailable: "NOT_READY",
}

func (c *call) openSession(client *access.Identity, clientID string) (*session, error) {
	if len(clientID) > maxNameBytes {
		return nil, invalidf("the header %s exceeds the limit of %d bytes", clientIDHeader, maxNameBytes)
	}
	address, _, _ := net.SplitHostPort(c.r.RemoteAddr)
	config, end, err := c.Port.Connect(client, address)
	if err != nil {
		c.w.Header().Set("Connection", "close")
		return nil, failf(http.StatusTooManyRequests, "THROTTLED", "%v", err)
	}
	product, _, _ := strings.Cut(c.r.UserAgent(), " ")
	software, version, _ := strings.Cut(strings.ToValidUTF8(product[:min(len(product), maxNameBytes)], ""), "/")
	hello := &protocol.HelloRequest{Client: strings.ToValidUTF8(clientID, "?"), Software: software, Version: version}
	conn, err := inprocess.Open(c.r.Context(), config, hello)
	if err != nil {
		end()
		return nil, err
	}
	conn.Meter = c.Port.Meter()
	config.Activity.Identify(config.Protocol, client.User(), hello.Client, true) // for an error before any request
	return &session{Conn: conn, config: config, end: end}, nil
}

// checkQuotas refuses a request that a quota would delay for long, and otherwise sets its delay.
func (c *call) checkQuotas(r *route) error {
	s := c.session
	debt := func(k catalog.QuotaKind) time.Duration {
		return s.config.Quota.Debt(s.security, s.config.Identity.User(), s.clientID, k)
	}
	pause := debt(catalog.RequestPercentage)
	for _, kind := range r.quotas {
		pause = max(pause, debt(kind))
	}
	s.config.Quota.TakePause() // the debt replaces the pause after the connection's last request
	if s.pausedUntil = (time.Time{}); pause > 0 {
		s.pausedUntil = time.Now().Add(min(pause, maxQuotaPause))
	}
	if pause <= maxQuotaPause || r.patient {
		return nil
	}
	return errQuota(pause)
}

func errQuota(debt time.Duration) *failure {
	f := failf(http.StatusTooManyRequests, "THROTTLED", "this client has exceeded a quota; retry in %v",
		debt.Round(time.Millisecond))
	f.retryAfter = debt
	return f
}

// checkSession returns an error if the session has ended, as it may during a wait.
func (c *call) checkSession() error {
	return c.session.config.Identity.CheckSession(c.Broker.Catalog().Security, c.Broker.Now().Elapsed)
}

// quotaPause returns how long a quota still delays the session's next request.
func (s *session) quotaPause() time.Duration {
	if pause := s.config.Quota.TakePause(); pause > 0 {
		s.pausedUntil = time.Now().Add(pause)
	}
	if s.pausedUntil.IsZero() {
		return 0
	}
	return max(time.Until(s.pausedUntil), 0)
}

// refresh waits until this broker's catalog has every change that was made through another one.
func (c *call) refresh() error {
	done := make(chan error, 1)
	c.Broker.Refresh(func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-c.r.Context().Done():
		return c.r.Context().Err()
	}
}

// findTopic returns the topic in the path, if the user may perform op on it. If expected is not 0, it
// must be the topic's ID. The catalog is current if it lacks the partition.
func (c *call) findTopic(op catalog.Operation, expected id.TopicID, partition int32) (t *catalog.Topic, err error) {
	identity := c.session.config.Identity
	err = c.retry(func() error {
		seen := exchange.CatalogView{State: c.Broker.Catalog(), Identity: identity, Needs: access.Needs{Topic: op}}
		if !seen.Knows(c.name, expected, partition) {
			seen.Doubt = c.refresh()
			seen.State = c.Broker.Catalog()
		}
		resolve := seen.Resolve
		if op == catalog.OperationWrite {
			resolve = seen.ResolveWritable
		}
		var err error
		if t, err = resolve(c.name, expected); err == nil && seen.Doubt != nil {
			err = seen.Holds(t, partition)
		}
		if denied, ok := errors.AsType[*access.Denied](err); ok {
			identity.TellRefusal(c.Broker.Now().Elapsed, denied)
		}
		if err != nil {
			return brokerError(c.subject(), err)
		}
		return nil
	})
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		c.session.config.Activity.Failed(protocol.ClientError{Code: e.Code, Topic: c.name, API: topicAPIs[op].String()})
	}
	return t, err
}

// topicAPIs has the native request for each operation of findTopic.
var topicAPIs = map[catalog.Operation]protocol.API{
	catalog.OperationWrite: protocol.APIProduce, catalog.OperationRead: protocol.APIFetch,
	catalog.OperationDescribe: protocol.APIDescribeTopic,
}

// subject names the topic in a message.
func (c *call) subject() string { return fmt.Sprintf("topic %.249q", c.name) }

// checkPartition returns an error if a topic from findTopic lacks a partition.
func (c *call) checkPartition(t *catalog.Topic, partition int32) error {
	if int(partition) < len(t.Partitions) {
		return nil
	}
	f := failf(http.StatusNotFound, "UNKNOWN_TOPIC_OR_PARTITION", "%s has no partition %d; the last one is %d",
		c.subject(), partition, len(t.Partitions)-1)
	f.Code = codeUnknownPartition
	return f
}
