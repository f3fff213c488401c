package oidc

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"troupe/gateway/access"
)

const (
	// fetchTimeout bounds discovery and the request for the keys together. A login may wait for both.
	fetchTimeout     = 5 * time.Second
	maxDocumentBytes = 1 << 20
	maxHeaderBytes   = 64 << 10
)

// Endpoints are the provider's URLs for browser logins. Any of them may be empty.
type Endpoints struct {
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
	EndSession    string `json:"end_session_endpoint"`
}

// discovery is a provider's configuration document: OpenID Connect Discovery 1.0.
type discovery struct {
	Issuer string `json:"issuer"`
	Keys   string `json:"jwks_uri"`
	Endpoints
}

func newClient(roots *x509.CertPool) *http.Client {
	return &http.Client{
		Timeout: fetchTimeout,
		Transport: secureTransport{&http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
			TLSHandshakeTimeout: fetchTimeout, MaxResponseHeaderBytes: maxHeaderBytes, DisableKeepAlives: true,
		}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// secureTransport refuses requests that would leave the machine in clear text.
type secureTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t secureTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !secure(r.URL) {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, errors.New("https is required, except on loopback")
	}
	return t.next.RoundTrip(r)
}

func secure(u *url.URL) bool {
	address, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" && u.Host != "" || u.Scheme == "http" && (u.Hostname() == "localhost" || address.IsLoopback())
}

// KeyLocation overrides the key set that a provider's configuration names.
type KeyLocation struct {
	URL string // empty for no override
	// Token, if set, returns a bearer token. It is sent only to URL.
	Token func(context.Context) (string, error)
	// NeedsEndpoints is set if the configuration must be fetched too, for browser logins.
	NeedsEndpoints bool
}

// Validate rejects a location that no fetch could use.
func (l KeyLocation) Validate() error {
	switch u, err := url.Parse(l.URL); {
	case l.URL == "" && l.Token != nil:
		return errors.New("oidc.keys_token_file requires oidc.keys_url, the only address to which the token is sent")
	case l.URL != "" && (err != nil || !secure(u)):
		return errors.New("oidc.keys_url must be an https URL, or http on loopback")
	}
	return nil
}

// fetch returns an issuer's endpoints and keys.
func fetch(ctx context.Context, client *http.Client, issuer string, at KeyLocation) (_ *documents, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	d, token := discovery{Issuer: issuer}, ""
	if at.URL == "" || at.NeedsEndpoints {
		if d, err = discover(ctx, client, issuer); err != nil {
			return nil, err
		}
	}
	if at.URL != "" && at.Token != nil {
		if token, err = at.Token(ctx); err != nil {
			return nil, fmt.Errorf("oidc.keys_token_file: %w", err)
		}
	}
	d.Keys = cmp.Or(at.URL, d.Keys)
	document, err := get(ctx, client, d.Keys, token)
	if err != nil {
		return nil, err
	}
	keys, err := access.ParseKeySet(document)
	if err != nil {
		return nil, fmt.Errorf("%.255s: %w", d.Keys, err)
	}
	return &documents{discovery: d, keys: keys, rawKeys: document}, nil
}

func discover(ctx context.Context, client *http.Client, issuer string) (discovery, error) {
	address := strings.TrimSuffix(issuer, "/") + "/.well-known/openid-configuration"
	document, err := get(ctx, client, address, "")
	if err != nil {
		return discovery{}, err
	}
	d, err := parseDiscovery(document, issuer)
	if err != nil {
		return d, fmt.Errorf("%s: %w", address, err)
	}
	return d, nil
}

func parseDiscovery(document []byte, issuer string) (d discovery, err error) {
	switch {
	case json.Unmarshal(document, &d) != nil:
		return d, errors.New("the response is not an OpenID configuration in JSON")
	case d.Issuer != issuer:
		return d, fmt.Errorf("the provider calls itself %.255q; oidc.issuer must be exactly that", d.Issuer)
	case d.Keys == "":
		return d, errors.New("the configuration has no jwks_uri")
	case !usable(d.Keys, issuer):
		return d, fmt.Errorf("the jwks_uri %.255q is not an https URL", d.Keys)
	}
	// Only the console needs these. Issuers without browser logins have placeholders, such as a URN.
	for _, endpoint := range []*string{&d.Authorization, &d.Token, &d.EndSession} {
		if !usable(*endpoint, issuer) {
			*endpoint = ""
		}
	}
	return d, nil
}

// usable reports whether an issuer may name an endpoint. A remote provider must not direct requests
// to the broker's own loopback ports in clear text.
func usable(endpoint, issuer string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && secure(u) && (u.Scheme == "https" || strings.HasPrefix(issuer, "http:"))
}

func get(ctx context.Context, client *http.Client, address, token string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json, application/jwk-set+json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := client.Do(req)
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return nil, fmt.Errorf("%w; put the provider's CA certificate in the broker's oidc.ca_file", err)
	} else if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch denied := resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden; {
	case denied && token == "":
		return nil, fmt.Errorf("%.255s: HTTP status %d; if the provider requires a login, set the broker's oidc.keys_url "+
			"and oidc.keys_token_file", address, resp.StatusCode)
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%.255s: HTTP status %d", address, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxDocumentBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%.255s: %w", address, err)
	case len(body) > maxDocumentBytes:
		return nil, fmt.Errorf("%.255s: the response exceeds the limit of %d MiB", address, maxDocumentBytes>>20)
	}
	return body, nil
}
