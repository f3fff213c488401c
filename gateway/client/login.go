package client

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/xdg-go/scram"

	"troupe/gateway/protocol"
)

// Plain is the SASL/PLAIN mechanism, for use with [WithMechanism]. It sends the password to the
// broker and therefore requires TLS.
const Plain = "PLAIN"

// WithLogin authenticates every connection with a user name and password. The default mechanism,
// SCRAM-SHA-256, never sends the password and also authenticates the broker to the client.
func WithLogin(user, password string) Option {
	return func(s *settings) { s.login = &login{user: user, password: password} }
}

// WithMechanism sets the SASL mechanism used by [WithLogin]: [ScramSHA256] (the default),
// [ScramSHA512] or [Plain].
func WithMechanism(name string) Option { return func(s *settings) { s.mechanism = name } }

// login is who a client logs in as.
type login struct {
	user, password string
	mechanism      string
	scram          *scram.Client // remembers the keys that it has derived; nil: PLAIN
}

// prepare makes a login ready for connections.
func (l *login) prepare(mechanism string) error {
	l.mechanism = mechanism
	hash, known := map[string]scram.HashGeneratorFcn{ScramSHA256: scram.SHA256, ScramSHA512: scram.SHA512, Plain: nil}[mechanism]
	switch {
	case !known:
		return fmt.Errorf("invalid SASL mechanism %q: must be %s, %s or %s: %w", mechanism, ScramSHA256, ScramSHA512,
			Plain, ErrOption)
	case l.user == "" || strings.Contains(l.user+l.password, "\x00"):
		return fmt.Errorf("the user name must not be empty, and the user name and password must not contain "+
			"NUL bytes: %w", ErrOption)
	case hash == nil:
		return nil
	}
	// The text as it is, as Kafka's clients and tools have it.
	var err error
	l.scram, err = hash.NewClientUnprepped(l.user, l.password, "")
	return err
}

// asking sends one request over a connection and waits for the answer.
type asking func(m, into protocol.Message) error

// logIn logs in over a connection that was just opened, and again before the login ends.
func (c *connection) logIn(l *login, reader *bufio.Reader) error {
	if l == nil {
		return nil
	}
	_, secured := c.conn.(*tls.Conn)
	switch {
	case c.speaks[protocol.APIAuthenticate] == 0:
		return l.fails(c.address, "runs an older version that does not support logins", nil)
	case l.scram == nil && !secured:
		return l.fails(c.address, "would receive the password unencrypted: "+Plain+" requires TLS", nil)
	}
	lifetime, err := l.converse(c.address, func(m, into protocol.Message) error { return c.ask(reader, m, into) })
	c.login = l
	c.renewAfter(lifetime)
	return err
}

// renewAfter logs in again before the login ends, while requests go on. A lifetime of 0 has no end.
func (c *connection) renewAfter(lifetime time.Duration) {
	if lifetime == 0 {
		return
	}
	time.AfterFunc(lifetime*4/5, func() {
		lifetime, err := c.login.converse(c.address, func(m, into protocol.Message) error {
			answered := make(chan error, 1)
			c.send(m, into, func(err error) { answered <- err })
			return <-answered
		})
		if err != nil {
			c.end(fmt.Errorf("renew login: %w", err)) // the next connection finds out whether that is for good
			return
		}
		c.renewAfter(lifetime)
	})
}

// converse logs in, and returns how long that lasts; 0: for ever.
func (l *login) converse(address string, ask asking) (time.Duration, error) {
	if l.scram == nil {
		answer, err := l.step(address, ask, "\x00"+l.user+"\x00"+l.password)
		return millis(answer.LifetimeMillis), err
	}
	conversation := l.scram.NewConversation()
	var answer protocol.AuthenticateResponse
	for !conversation.Done() {
		err := bearable(string(answer.Data))
		message := ""
		if err == nil {
			message, err = conversation.Step(string(answer.Data))
		}
		if err != nil {
			return 0, l.fails(address, "failed SCRAM server verification: "+err.Error(), err)
		}
		if conversation.Done() {
			break
		}
		if answer, err = l.step(address, ask, message); err != nil {
			return 0, err
		}
	}
	if !conversation.Valid() || !answer.Done {
		return 0, l.fails(address, "failed SCRAM server verification", nil)
	}
	return millis(answer.LifetimeMillis), nil
}

// step sends one message of a login.
func (l *login) step(address string, ask asking, message string) (protocol.AuthenticateResponse, error) {
	var answer protocol.AuthenticateResponse
	err := ask(&protocol.AuthenticateRequest{Mechanism: l.mechanism, Data: []byte(message)}, &answer)
	var refusal *protocol.Error
	if errors.As(err, &refusal) && !refusal.Retriable {
		err = l.fails(address, "rejected the login: "+refusal.Message, refusal)
	}
	return answer, err
}

// fails is why a broker does not let the user in, or is not to be trusted.
func (l *login) fails(address, why string, cause error) error {
	return &permanentError{sentence: fmt.Sprintf("cannot log in as %q: the broker at %s %s", l.user, address, why), kind: ErrLogin, cause: cause}
}

// mostIterations bounds the work that a broker can put on a client. Brokers store at most 16,384.
const mostIterations = 1 << 20

// bearable refuses a broker's first message that asks for too much work.
func bearable(message string) error {
	_, count, _ := strings.Cut(message, ",i=")
	count, _, _ = strings.Cut(count, ",")
	if n, err := strconv.Atoi(count); err == nil && n > mostIterations {
		return fmt.Errorf("the broker's SCRAM iteration count %d exceeds this client's limit of %d", n, mostIterations)
	}
	return nil
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
