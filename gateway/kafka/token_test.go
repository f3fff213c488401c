package kafka

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// tokenBroker is a leader with an OpenID provider and a manual clock. Group:dev may read topic "ab".
type tokenBroker struct {
	*leader
	t       *testing.T
	key     *ecdsa.PrivateKey
	keysErr error
	elapsed time.Duration
}

func newTokenClient(t *testing.T) (*tokenBroker, *consumer) {
	b := &tokenBroker{leader: newLeader(t, 2), t: t}
	b.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	b.state.Security.Rules[0].Principal = "Group:dev"
	b.state.Security.OIDC = catalog.OIDCSettings{Issuer: "i", Audience: "a", UserClaim: "sub", GroupsClaim: "groups"}
	c := connect(t, b, newCache(8), "")
	tokens := &access.Tokens{Keys: tokenKeys{b}, Now: func() time.Time { return time.Unix(0, 0).Add(b.elapsed) }}
	c.conn.cfg.Identity = (&access.Policy{Tokens: tokens}).Begin(access.Peer{Encrypted: true})
	return b, c
}

func (b *tokenBroker) Now() partitions.Moment { return partitions.Moment{Elapsed: b.elapsed} }

// tokenKeys is the provider of a tokenBroker.
type tokenKeys struct{ *tokenBroker }

func (b tokenKeys) Keys(string, string) (*access.KeySet, error) {
	document, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: b.key.Public()}}})
	keys, err := access.ParseKeySet(document)
	return keys, errors.Join(err, b.keysErr)
}

// take sends a request, and returns the response's frame and the error that closes the connection.
func (c *consumer) take(r kmsg.Request) (protocol.Frame, error) {
	_, err := c.conn.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:], c.shared.Bytes.Hold(), time.Time{})
	frame := (*c.frames)[0]
	*c.frames = (*c.frames)[1:]
	return frame, err
}

// logIn sends a token that expires at a second of the broker's clock. The response is nil if there is none.
func (b *tokenBroker) logIn(c *consumer, group string, expires int) (*kmsg.SASLAuthenticateResponse, error) {
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: b.key}, nil)
	signed, _ := signer.Sign(fmt.Appendf(nil, `{"iss":"i","aud":"a","sub":"ann","groups":[%q],"exp":%d}`, group, expires))
	token, _ := signed.CompactSerialize()
	if _, err := c.take(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"}); err != nil {
		b.t.Fatal(err)
	}
	return b.authenticate(c, "n,,\x01auth=Bearer "+token+"\x01\x01")
}

func (b *tokenBroker) authenticate(c *consumer, message string) (*kmsg.SASLAuthenticateResponse, error) {
	r := &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(message)}
	frame, err := c.take(r)
	if frame.Len() == 0 {
		return nil, err
	}
	return read[*kmsg.SASLAuthenticateResponse](b.t, r, frame), err
}

func TestSessionEndsWithItsToken(t *testing.T) {
	b, c := newTokenClient(t)
	if resp, err := b.logIn(c, "dev", 60); err != nil || resp.ErrorCode != 0 || resp.SessionLifetimeMillis != 60_000 {
		t.Fatalf("got %+v, %v", resp, err)
	}
	b.elapsed = 70 * time.Second // an idle client logs in again before its next request
	if resp, err := b.logIn(c, "dev", 100); err != nil || resp.SessionLifetimeMillis != 30_000 {
		t.Fatalf("got %+v, %v", resp, err)
	}
	b.elapsed = 99 * time.Second
	c.subscribe(2)
	b.elapsed = 100 * time.Second
	if frame, err := c.take(kmsg.NewPtrMetadataRequest()); !errors.Is(err, access.ErrSessionExpired) || frame.Len() > 0 {
		t.Errorf("after the expiry: %v, with a response of %d bytes", err, frame.Len())
	}
}

func TestRefusedTokenGetsTheErrorChallenge(t *testing.T) {
	b, c := newTokenClient(t)
	if resp, err := b.logIn(c, "dev", -60); err != nil || resp.ErrorCode != 0 || string(resp.SASLAuthBytes) != `{"status":"invalid_token"}` {
		t.Fatalf("got %+v, %v", resp, err)
	}
	if c.conn.Greeted() || c.conn.FrameLimit() < 16<<10 {
		t.Errorf("during the login: greeted %v, frames of %d bytes", c.conn.Greeted(), c.conn.FrameLimit())
	}
	if resp, err := b.authenticate(c, "\x01"); err == nil || resp.ErrorCode != codeLoginFailed {
		t.Errorf("got %+v, %v", resp, err)
	}

	b, c = newTokenClient(t)
	b.keysErr = errors.New("the provider is down")
	if resp, err := b.logIn(c, "dev", 60); err == nil || resp != nil {
		t.Errorf("without keys, got %+v, %v; want a disconnect, which clients retry", resp, err)
	}
}

// What a connection caches must not outlive the groups of its token.
func TestCachesFollowANewToken(t *testing.T) {
	b, c := newTokenClient(t)
	var pattern exchange.GroupPattern
	assigned := func() bool {
		q := new(groups.Beat)
		pattern.Subscribe(q, exchange.CatalogView{State: b.state, Identity: c.conn.cfg.Identity}, nil, "ab")
		return q.Pattern != "" || len(q.Topics) > 0
	}
	_, _ = b.logIn(c, "dev", 60)
	if c.subscribe(2); !assigned() {
		t.Error("the pattern does not match")
	}
	_, _ = b.logIn(c, "guests", 60)
	b.write(0)
	if c.fetch("0!29 1!29", 0); assigned() {
		t.Error("the pattern still matches")
	}
}
