package login

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/certfile"
	"troupe/gateway/client"
)

// tokenFlags select an OIDC token, or the client credentials to get one.
type tokenFlags struct{ file, url, clientID, secretFile, scope, audience, caFile string }

// Environment variables. The token and the secret have no equivalent flag.
const (
	tokenVariable        = "TROUPE_OIDC_TOKEN"
	tokenFileVariable    = "TROUPE_OIDC_TOKEN_FILE"
	tokenURLVariable     = "TROUPE_OIDC_TOKEN_URL"
	clientIDVariable     = "TROUPE_OIDC_CLIENT_ID"
	clientSecretVariable = "TROUPE_OIDC_CLIENT_SECRET"
	scopeVariable        = "TROUPE_OIDC_SCOPE"
	audienceVariable     = "TROUPE_OIDC_AUDIENCE"
	providerCAVariable   = "TROUPE_OIDC_CA_FILE"
)

func (t *tokenFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&t.file, "oidc-token-file", "", "log in with the OIDC access token in `FILE`, which is read again "+
		"when the token expires (environment: "+tokenFileVariable+", or the token in "+tokenVariable+")")
	flags.StringVar(&t.url, "oidc-token-url", "", "log in with tokens from this `URL`, using OAuth client credentials "+
		"(environment: "+tokenURLVariable+")")
	flags.StringVar(&t.clientID, "oidc-client-id", "", "client `ID` for --oidc-token-url (environment: "+clientIDVariable+")")
	flags.StringVar(&t.secretFile, "oidc-client-secret-file", "", "read the client secret for --oidc-token-url from "+
		"`FILE` (environment: the secret in "+clientSecretVariable+")")
	flags.StringVar(&t.scope, "oidc-scope", "", "space-separated `SCOPES` for --oidc-token-url (environment: "+scopeVariable+")")
	flags.StringVar(&t.audience, "oidc-audience", "", "`AUDIENCE` to request from --oidc-token-url, as Auth0 requires "+
		"(environment: "+audienceVariable+")")
	flags.StringVar(&t.caFile, "oidc-ca-file", "", "verify --oidc-token-url with the CA certificates in `FILE` instead of "+
		"the system's (environment: "+providerCAVariable+")")
}

// given returns one of the flags that the command line has, or "". The CA file alone selects no login.
func (t *tokenFlags) given() string {
	for _, flag := range [][2]string{
		{"--oidc-token-file", t.file}, {"--oidc-token-url", t.url}, {"--oidc-client-id", t.clientID},
		{"--oidc-client-secret-file", t.secretFile}, {"--oidc-scope", t.scope}, {"--oidc-audience", t.audience},
	} {
		if flag[1] != "" {
			return flag[0]
		}
	}
	return ""
}

// loadToken returns the source of tokens, or nil for another kind of login.
func (f *Flags) loadToken() (client.TokenSource, error) {
	t, flag := &f.token, f.token.given()
	otherLogin := f.user != "" || f.passwordFile != ""
	switch {
	case flag != "" && otherLogin:
		return nil, terminal.Usagef("%s cannot be combined with --user or --password-file: the token names the user", flag)
	case t.file != "" && t.url+t.clientID+t.secretFile+t.scope+t.audience != "":
		return nil, terminal.Usagef("--oidc-token-file cannot be combined with the flags for client credentials")
	case t.file != "":
		return client.TokenFile(t.file), nil
	case flag != "":
		return t.clientCredentials()
	case otherLogin || f.certificate != "":
		return nil, nil // flags override the environment
	}
	var set []string
	for _, name := range []string{tokenVariable, tokenFileVariable, tokenURLVariable, userVariable} {
		if os.Getenv(name) != "" {
			set = append(set, name)
		}
	}
	switch {
	case len(set) > 1:
		return nil, terminal.Usagef("%s and %s select different logins; unset one of them", set[0], set[1])
	case len(set) == 0 || set[0] == userVariable:
		return nil, nil
	case set[0] == tokenFileVariable:
		return client.TokenFile(os.Getenv(tokenFileVariable)), nil
	case set[0] == tokenURLVariable:
		return t.clientCredentials()
	}
	token := strings.TrimSpace(os.Getenv(tokenVariable))
	return func(context.Context) (string, error) { return token, nil }, nil
}

func (t *tokenFlags) clientCredentials() (_ client.TokenSource, err error) {
	c := client.ClientCredentials{
		TokenURL: cmp.Or(t.url, os.Getenv(tokenURLVariable)), ClientID: cmp.Or(t.clientID, os.Getenv(clientIDVariable)),
		ClientSecret: os.Getenv(clientSecretVariable), Scopes: strings.Fields(cmp.Or(t.scope, os.Getenv(scopeVariable))),
	}
	if audience := cmp.Or(t.audience, os.Getenv(audienceVariable)); audience != "" {
		c.Params = url.Values{"audience": {audience}}
	}
	if t.secretFile != "" {
		if c.ClientSecret, _, err = ReadPassword("--oidc-client-secret-file", t.secretFile); err != nil {
			return nil, err
		}
	}
	switch {
	case c.TokenURL == "":
		return nil, terminal.Usagef("client credentials need --oidc-token-url or %s", tokenURLVariable)
	case c.ClientID == "":
		return nil, terminal.Usagef("client credentials need --oidc-client-id or %s", clientIDVariable)
	case c.ClientSecret == "":
		return nil, terminal.Usagef("client credentials need --oidc-client-secret-file or %s", clientSecretVariable)
	}
	if path := cmp.Or(t.caFile, os.Getenv(providerCAVariable)); path != "" {
		if c.HTTPClient, err = clientTrusting(path); err != nil {
			return nil, terminal.Usagef("--oidc-ca-file: %v", err)
		}
	}
	return c.TokenSource(), nil
}

// clientTrusting returns an HTTP client that trusts only the CAs in a file.
func clientTrusting(path string) (*http.Client, error) {
	file, err := certfile.Read(path)
	if err != nil {
		return nil, err
	}
	authorities, err := certfile.Authorities(file)
	roots := x509.NewCertPool()
	for _, authority := range authorities {
		roots.AddCert(authority)
	}
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		DisableKeepAlives: true,
	}}, err
}
