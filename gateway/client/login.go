package client

import (
	"bufio"
	"context"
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

// login holds the client's credentials.
type login struct {
	user, password string
	mechanism      string
	scram          *scram.Client // caches the derived keys; nil for PLAIN
	token          TokenSource   // if set, there is no user and password
}

// prepare validates the credentials and sets up the mechanism.
func (l *login) prepare(mechanism string) error {
	if l.token != nil {
		l.mechanism = oauthBearer
		return nil
	}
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
	// Skip SASLprep, as Kafka's clients and tools do.
	var err error
	l.scram, err = hash.NewClientUnprepped(l.user, l.password, "")
	return err
}

// roundTripFunc sends one request over a connection and waits for the response.
type roundTripFunc func(m, resp protocol.Message) error

// logIn logs in on a new connection, and schedules the renewal of the login.
func (c *connection) logIn(ctx context.Context, l *login, reader *bufio.Reader) error {
	if l == nil {
		return nil
	}
	_, secured := c.conn.(*tls.Conn)
	switch {
	case c.versions[protocol.APIAuthenticate] == 0:
		return l.loginError(c.address, "runs an older version that does not support logins", nil)
	case l.token != nil && !secured:
		return l.loginError(c.address, "would receive the token unencrypted: "+oauthBearer+" requires TLS", nil)
	case l.scram == nil && !secured:
		return l.loginError(c.address, "would receive the password unencrypted: "+Plain+" requires TLS", nil)
	}
	lifetime, err := l.authenticate(ctx, c.address, func(m, resp protocol.Message) error { return c.roundTrip(reader, m, resp) })
	c.login = l
	c.renewAfter(lifetime)
	return err
}

// renewAfter schedules a new login before the current one expires. Requests continue meanwhile. A
// lifetime of 0 means that the login does not expire.
func (c *connection) renewAfter(lifetime time.Duration) {
	if lifetime == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls != nil {
		c.renewal = time.AfterFunc(lifetime*4/5, func() { c.renew(lifetime / 5) })
	}
}

// minRenewalRetry is how long a login must still last for another attempt to get a token.
const minRenewalRetry = 200 * time.Millisecond

// renew logs in again. left is the time until the current login expires.
func (c *connection) renew(left time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	lifetime, err := c.login.authenticate(ctx, c.address, func(m, resp protocol.Message) error {
		done := make(chan error, 1)
		c.send(m, resp, func(err error) { done <- err })
		return <-done
	})
	switch {
	case err == nil:
		c.renewAfter(lifetime)
	case errors.Is(err, errNoToken) && left > minRenewalRetry: // the current login is still valid
		c.renewAfter(left)
	default:
		c.end(fmt.Errorf("renew login: %w", err)) // the next connection finds out whether the error is permanent
	}
}

// authenticate runs the SASL exchange, and returns the lifetime of the login, or 0 if it does not
// expire.
func (l *login) authenticate(ctx context.Context, address string, send roundTripFunc) (time.Duration, error) {
	if l.token != nil {
		return l.sendToken(ctx, address, send)
	}
	if l.scram == nil {
		resp, err := l.step(address, send, "\x00"+l.user+"\x00"+l.password)
		return millis(resp.LifetimeMillis), err
	}
	conversation := l.scram.NewConversation()
	var resp protocol.AuthenticateResponse
	for !conversation.Done() {
		err := checkIterations(string(resp.Data))
		message := ""
		if err == nil {
			message, err = conversation.Step(string(resp.Data))
		}
		if err != nil {
			return 0, l.loginError(address, "failed SCRAM server verification: "+err.Error(), err)
		}
		if conversation.Done() {
			break
		}
		if resp, err = l.step(address, send, message); err != nil {
			return 0, err
		}
	}
	if !conversation.Valid() || !resp.Done {
		return 0, l.loginError(address, "failed SCRAM server verification", nil)
	}
	return millis(resp.LifetimeMillis), nil
}

// step sends one message of a login.
func (l *login) step(address string, send roundTripFunc, message string) (protocol.AuthenticateResponse, error) {
	var resp protocol.AuthenticateResponse
	err := send(&protocol.AuthenticateRequest{Mechanism: l.mechanism, Data: []byte(message)}, &resp)
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) && !brokerErr.Retriable {
		err = l.loginError(address, "rejected the login: "+brokerErr.Message, brokerErr)
	}
	return resp, err
}

// loginError returns the permanent error for a broker that rejects the login or cannot be trusted
// with it.
func (l *login) loginError(address, why string, cause error) error {
	as, kind := fmt.Sprintf("as %q", l.user), ErrLogin
	if l.token != nil {
		as, kind = "with a token", ErrTokenLogin
	}
	return &permanentError{message: fmt.Sprintf("cannot log in %s: the broker at %s %s", as, address, why), kind: kind, cause: cause}
}

// maxIterations bounds the work that a broker can demand of a client. Brokers store at most 16,384
// iterations.
const maxIterations = 1 << 20

// checkIterations rejects a SCRAM server-first message whose iteration count is too high.
func checkIterations(message string) error {
	_, count, _ := strings.Cut(message, ",i=")
	count, _, _ = strings.Cut(count, ",")
	if n, err := strconv.Atoi(count); err == nil && n > maxIterations {
		return fmt.Errorf("the broker's SCRAM iteration count %d exceeds this client's limit of %d", n, maxIterations)
	}
	return nil
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
