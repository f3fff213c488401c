package main

import (
	"context"
	"crypto"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

// rotatedKey is the ID of the provider's second key.
const rotatedKey = "key-2"

// forgery is a token that the runner signs itself, because a provider issues only valid ones.
type forgery struct {
	header, claims map[string]any
	key            *rsa.PrivateKey
}

// invalidTokens each differ from a valid token in one way. The audit log must give the cause.
var invalidTokens = []struct {
	name, cause string
	change      func(*forgery)
}{
	{"expired", "expired", func(f *forgery) { f.claims["exp"] = time.Now().Add(-time.Minute).Unix() }},
	{"unsigned", "algorithm", func(f *forgery) { f.header["alg"] = "none" }},
	{"signed with another key", "signature", func(f *forgery) { f.key, _ = rsa.GenerateKey(rand.Reader, 2048) }},
	{"signed with the public key as an HMAC secret", "algorithm", func(f *forgery) { f.header["alg"] = "HS256" }},
	{"for another audience", "audience", func(f *forgery) { f.claims["aud"] = "payroll" }},
	{"from another issuer", "issuer", func(f *forgery) { f.claims["iss"] = f.claims["iss"].(string) + "/other" }},
}

// forge returns a token that is valid unless change makes it invalid.
func (r *oidcRun) forge(change func(*forgery)) (token string, err error) {
	f := &forgery{
		header: map[string]any{"alg": "RS256", "typ": "at+jwt", "kid": rotatedKey},
		claims: map[string]any{"iss": r.provider.issuer, "aud": oidcAudience, "sub": "forger",
			"groups": []string{"streaming"}, "exp": time.Now().Add(time.Hour).Unix()},
	}
	if f.key, err = r.provider.signingKey(rotatedKey); err != nil {
		return "", err
	}
	change(f)
	header, headerErr := json.Marshal(f.header)
	claims, claimsErr := json.Marshal(f.claims)
	encode := base64.RawURLEncoding.EncodeToString
	token = encode(header) + "." + encode(claims)
	var signature []byte
	switch f.header["alg"] {
	case "RS256":
		digest := sha256.Sum256([]byte(token))
		signature, err = rsa.SignPKCS1v15(nil, f.key, crypto.SHA256, digest[:])
	case "HS256":
		mac := hmac.New(sha256.New, x509.MarshalPKCS1PublicKey(&f.key.PublicKey))
		mac.Write([]byte(token))
		signature = mac.Sum(nil)
	}
	token += "." + encode(signature)
	r.forged = append(r.forged, token)
	return token, errors.Join(headerErr, claimsErr, err)
}

// describeWith logs in to one broker with a token, and requests a topic's metadata. Each token
// comes from its own loopback address, because the audit log merges an address's repeated failures.
func (r *oidcRun) describeWith(ctx context.Context, broker int, token string) error {
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+slices.Index(r.forged, token)))}
	dialer := tls.Dialer{NetDialer: &net.Dialer{LocalAddr: from}, Config: r.tls}
	c, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.layout.listener(broker)), kgo.Dialer(dialer.DialContext),
		kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.topics[0]}}
	resp, err := req.RequestWith(ctx, c.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// checkGroups verifies that it is the group which grants access. As the runner's valid token is
// accepted, the invalid ones can be refused only for their one defect.
func (r *oidcRun) checkGroups(ctx context.Context) error {
	for group, want := range map[string]error{"streaming": nil, "visitors": kerr.TopicAuthorizationFailed} {
		token, err := r.forge(func(f *forgery) { f.claims["groups"] = []string{group} })
		if err != nil {
			return err
		}
		for i := range brokerCount {
			if err := r.describeWith(ctx, i, token); !errors.Is(err, want) {
				return fmt.Errorf("broker %d answers a member of group %s with %v, want %v", i, group, err, want)
			}
		}
	}
	return nil
}

func (r *oidcRun) checkRefusals(ctx context.Context) error {
	for _, invalid := range invalidTokens {
		token, err := r.forge(invalid.change)
		if err != nil {
			return err
		}
		for i := range brokerCount {
			before := len(r.brokerLog(i))
			if r.describeWith(ctx, i, token) == nil {
				return fmt.Errorf("broker %d accepts a token that is %s", i, invalid.name)
			}
			err := retry(ctx, attemptTimeout, func(context.Context) error {
				for line := range strings.Lines(r.brokerLog(i)[before:]) {
					if strings.Contains(line, "login failed") && strings.Contains(line, `"cause":"`+invalid.cause+`"`) {
						return nil
					}
				}
				return fmt.Errorf("broker %d has not logged why it refused a token that is %s", i, invalid.name)
			})
			if err != nil {
				return err
			}
		}
		r.logf("refused: a token that is %s", invalid.name)
	}
	return nil
}
