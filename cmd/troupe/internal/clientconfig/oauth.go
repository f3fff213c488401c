package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"troupe/gateway/client"
)

const (
	tokenTimeout = 30 * time.Second
	// minTokenLifetime is the time that a cached token must have left to be used for a new connection.
	minTokenLifetime = time.Minute
)

// tokenSource returns an access token.
type tokenSource func(context.Context) (string, error)

// loadOAuth reads the OAUTHBEARER settings of Kafka's Java client, of librdkafka and of Strimzi.
func (c *Config) loadOAuth(module loginModule) (sasl.Mechanism, error) {
	file := c.settings
	options := settings{module.options, file.directory}
	extensions := options.withPrefix("extension_").values
	for pair := range strings.SplitSeq(file.get("sasl.oauthbearer.extensions"), ",") {
		if name, value, found := strings.Cut(pair, "="); found {
			extensions[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	source, err := loadTokenSource(file, options)
	if err != nil {
		return nil, err
	}
	c.login = []client.Option{client.WithToken(client.TokenSource(source))}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := source(ctx)
		return oauth.Auth{Token: token, Extensions: extensions}, err
	}), nil
}

func loadTokenSource(file, options settings) (tokenSource, error) {
	const useFile = "write a token to a file and set sasl.oauthbearer.token.endpoint.url=file:///PATH"
	if token := options.get("oauth.access.token"); token != "" {
		return func(context.Context) (string, error) { return token, nil }, nil
	}
	if path := options.get("oauth.access.token.location"); path != "" {
		return tokenFile(file.path(path))
	}
	if kind := file.get("sasl.oauthbearer.metadata.authentication.type"); kind != "" && kind != "none" {
		return nil, errors.New("tokens from an instance metadata service are not supported; " + useFile)
	}
	endpoint, err := url.Parse(cmp.Or(file.get("sasl.oauthbearer.token.endpoint.url"),
		options.get("oauth.token.endpoint.uri")))
	switch {
	case err == nil && endpoint.Scheme == "file":
		return tokenFile(file.path(cmp.Or(endpoint.Path, endpoint.Opaque)))
	case err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http":
		return nil, errors.New("OAUTHBEARER needs an HTTP URL in sasl.oauthbearer.token.endpoint.url, because " +
			"callback handlers cannot run here; or " + useFile)
	}
	oauthSettings := file.withPrefix("sasl.oauthbearer.")
	e := &tokenEndpoint{name: endpoint.Host + endpoint.Path, config: clientcredentials.Config{
		TokenURL: endpoint.String(),
		ClientID: cmp.Or(oauthSettings.get("client.credentials.client.id", "client.id"),
			options.get("clientId", "oauth.client.id")),
		ClientSecret: cmp.Or(oauthSettings.get("client.credentials.client.secret", "client.secret"),
			options.get("clientSecret", "oauth.client.secret")),
		Scopes: strings.Fields(cmp.Or(oauthSettings.get("scope"), options.get("scope", "oauth.scope"))),
	}}
	if e.config.ClientID == "" || e.config.ClientSecret == "" {
		return nil, errors.New("OAUTHBEARER needs a client ID and secret, because only the client_credentials grant " +
			"is supported; or " + useFile)
	}
	if audience := options.get("oauth.audience"); audience != "" {
		e.config.EndpointParams = url.Values{"audience": {audience}}
	}
	if e.client, err = tokenClient(file, options); err != nil {
		return nil, fmt.Errorf("token endpoint: %w", err)
	}
	return e.token, checkFilledIn("the OAuth client secret", e.config.ClientSecret)
}

// tokenFile returns a source that reads the file for each connection, so that it can be replaced.
func tokenFile(path string) (tokenSource, error) {
	source := func(context.Context) (string, error) {
		text, err := readText(path)
		if text = strings.TrimSpace(text); err == nil && text == "" {
			err = errors.New(path + " is empty")
		}
		if err != nil {
			return "", fmt.Errorf("read the OAuth token: %w", err)
		}
		return text, nil
	}
	_, err := source(context.Background())
	return source, err
}

// tokenClient returns the HTTP client for the token endpoint, which has its own TLS settings.
func tokenClient(file, options settings) (*http.Client, error) {
	s := options.withPrefix("oauth.")
	maps.Copy(s.values, options.values)
	s.values["ssl.ca.location"], s.values["ssl.ca.pem"] = file.get("https.ca.location"), file.get("https.ca.pem")
	t, err := loadTLS(s)
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		if parsed, err := netip.ParseAddrPort(address); err == nil && isMetadataAddress(parsed.Addr()) {
			return errors.New("tokens from an instance metadata service are not supported")
		}
		return nil
	}}
	return &http.Client{
		Timeout: tokenTimeout,
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSClientConfig: t.config(),
			DisableKeepAlives: true,
		},
		// A redirect would send the client secret to a host that the file does not name.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// isMetadataAddress reports whether clouds serve instance credentials at an address.
func isMetadataAddress(a netip.Addr) bool {
	return a.IsLinkLocalUnicast() || netip.MustParsePrefix("fd00:ec2::/32").Contains(a) ||
		a.Unmap() == netip.MustParseAddr("100.100.100.200")
}

// tokenEndpoint gets tokens with the client_credentials grant, and caches them.
type tokenEndpoint struct {
	name   string // the URL without credentials and query
	config clientcredentials.Config
	client *http.Client

	mu     sync.Mutex
	cached *oauth2.Token
}

func (e *tokenEndpoint) token(ctx context.Context) (string, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.cached != nil && time.Until(e.cached.Expiry) > minTokenLifetime {
		return e.cached.AccessToken, nil
	}
	token, err := e.config.Token(context.WithValue(ctx, oauth2.HTTPClient, e.client))
	if err == nil {
		e.cached = token
		return token.AccessToken, nil
	}
	// The response's body and the URL may contain the secret.
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		code := strings.ReplaceAll(rejected.ErrorCode, e.config.ClientSecret, " ")
		err = fmt.Errorf("HTTP status %d%s", rejected.Response.StatusCode, quoteWord(code))
	} else if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	return "", fmt.Errorf("get an OAuth token from %s: %v", e.name, err)
}
