package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"troupe/gateway/charset"
	"troupe/gateway/protocol"
)

const oauthBearer = "OAUTHBEARER"

// A TokenSource returns an access token from the cluster's OpenID provider. It is called for every
// connection and again before that connection's token expires, possibly concurrently, so it should
// cache tokens. The client retries after an error, unless the error wraps [ErrLogin].
type TokenSource func(ctx context.Context) (string, error)

// WithToken authenticates every connection with an OIDC access token (SASL/OAUTHBEARER), which
// requires TLS. The client logs in again before a token expires, without interrupting requests.
// It replaces [WithLogin]. See [TokenFile] and [ClientCredentials] for sources.
func WithToken(source TokenSource) Option {
	return func(s *settings) {
		if s.login = (&login{token: source}); source == nil {
			s.err = errors.New("the token source must not be nil")
		}
	}
}

// maxTokenFileBytes is above the size of any token that brokers accept.
const maxTokenFileBytes = 64 << 10

// TokenFile returns a source that reads a token from a file for each login, so that another program
// can replace it, as Kubernetes does with a projected service account token.
func TokenFile(path string) TokenSource {
	return func(context.Context) (string, error) {
		f, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer f.Close()
		text, err := io.ReadAll(io.LimitReader(f, maxTokenFileBytes))
		if err == nil {
			text, err = charset.Decode(text)
		}
		token := strings.TrimSpace(string(text))
		if err == nil {
			err = checkToken(token)
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", path, err)
		}
		return token, nil
	}
}

// maxSentTokenBytes is the most that a broker reads before a login.
const maxSentTokenBytes = 32 << 10

// checkToken rejects text that cannot be a token. Its error does not quote the text.
func checkToken(token string) error {
	switch {
	case token == "":
		return errors.New("the token is empty")
	case len(token) > maxSentTokenBytes:
		return fmt.Errorf("the token has more than %d bytes", maxSentTokenBytes)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }):
		return errors.New("the token contains spaces, quotes or other invalid characters; give only the token " +
			`itself, without "Bearer" or JSON`)
	}
	return nil
}

// errNoToken is wrapped by the error for a token source that has failed and may recover.
var errNoToken = errors.New("cannot get a token")

// sendToken runs the OAUTHBEARER exchange (RFC 7628), and returns the lifetime of the login.
func (l *login) sendToken(ctx context.Context, address string, send roundTripFunc) (time.Duration, error) {
	token, err := l.token(ctx)
	if err == nil {
		err = checkToken(token)
	}
	switch {
	case errors.Is(err, ErrLogin):
		return 0, &permanentError{message: err.Error(), kind: ErrLogin}
	case err != nil: // not wrapped: a network error here is not the broker's
		return 0, fmt.Errorf("%w: %v", errNoToken, err)
	}
	var resp protocol.AuthenticateResponse
	if resp, err = l.step(address, send, "n,,\x01auth=Bearer "+token+"\x01\x01"); err != nil || resp.Done {
		return millis(resp.LifetimeMillis), err
	}
	// The response is an error challenge. Its acknowledgement gets the failure with the cause.
	if _, err = l.step(address, send, "\x01"); err == nil {
		err = l.loginError(address, "rejected the token", nil)
	}
	return 0, err
}
