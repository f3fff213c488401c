package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"

	"troupe/gateway/tools/oidc"
)

// SSO configures the login through the cluster's OpenID provider, with the authorization code flow
// (OpenID Connect Core 1.0, section 3.1) and PKCE (RFC 7636).
type SSO struct {
	Provider *oidc.Provider
	ClientID string // "" disables this login
	// ClientSecret is called for each login, so that the secret can change. It is nil for a public
	// client.
	ClientSecret func() (string, error)
	Scopes       []string // in addition to openid
	URL          string   // at which browsers reach the console; "" to derive it from each request
}

const (
	ssoPath      = "/login/oidc"
	callbackPath = ssoPath + "/callback"
)

// maxProviderText limits how much of a provider's error is shown.
const maxProviderText = 300

// ssoError is a failed login through the provider.
type ssoError struct {
	status int
	text   string // for the user
	detail error  // only for the log, since it may describe the broker's network or files
}

// ssoIssuer returns the provider that browsers can log in with, or "".
func (v *visit) ssoIssuer() string {
	if v.options.SSO.ClientID == "" {
		return ""
	}
	return v.broker.Catalog().Security.OIDC.Issuer
}

func isSSO(r *http.Request) bool {
	return r.Method == http.MethodGet && (r.URL.Path == ssoPath || r.URL.Path == callbackPath)
}

// serveSSO serves both steps of the login. It requires no authentication.
func (v *visit) serveSSO() {
	issuer, to := v.ssoIssuer(), returnPath(v.r.URL.Query().Get("to"))
	var failure *ssoError
	switch {
	case issuer == "":
		failure = &ssoError{status: http.StatusNotFound, text: "single sign-on is not configured: it needs the cluster " +
			"setting oidc.issuer and the broker setting oidc.console_client_id"}
	case v.r.URL.Path == ssoPath:
		failure = v.startSSO(issuer, to)
	default:
		var a attempt
		if a, failure = v.takeAttempt(issuer); failure == nil {
			to, failure = a.to, v.finishSSO(issuer, a)
		}
	}
	if failure == nil {
		return
	}
	if failure.detail != nil {
		v.options.Log.Warn("console login through the identity provider failed",
			"client", v.peer(v.r).Host, "error", failure.detail)
	}
	v.status = failure.status
	v.showLogin(&loginPage{To: to}, failure.text)
}

// oauthConfig returns the console's registration at the provider, without the secret.
func (v *visit) oauthConfig(issuer string) (*oauth2.Config, *ssoError) {
	sso := v.options.SSO
	endpoints, err := sso.Provider.Endpoints(issuer)
	if err != nil {
		return nil, providerUnreachable(err)
	}
	if endpoints.Authorization == "" || endpoints.Token == "" {
		return nil, &ssoError{status: http.StatusBadGateway, text: "the identity provider does not support browser " +
			"logins: its configuration has no usable authorization_endpoint or token_endpoint"}
	}
	config := &oauth2.Config{
		ClientID: sso.ClientID, RedirectURL: v.consoleURL() + callbackPath, Scopes: []string{"openid"},
		Endpoint: oauth2.Endpoint{
			AuthURL: endpoints.Authorization, TokenURL: endpoints.Token, AuthStyle: oauth2.AuthStyleInParams,
		},
	}
	for _, scope := range sso.Scopes {
		if scope != "openid" {
			config.Scopes = append(config.Scopes, scope)
		}
	}
	return config, nil
}

func providerUnreachable(err error) *ssoError {
	return &ssoError{http.StatusBadGateway,
		"the broker got no valid response from the identity provider; try again, or see the broker's log", err}
}

// consoleURL returns the scheme and host at which the browser reaches the console. A forged Host
// header gains nothing, because a provider redirects only to registered URLs.
func (v *visit) consoleURL() string {
	scheme := "http://"
	if v.httpsOnly(v.r) {
		scheme = "https://"
	}
	return cmp.Or(strings.TrimSuffix(v.options.SSO.URL, "/"), scheme+v.r.Host)
}

// startSSO sends the browser to the provider.
func (v *visit) startSSO(issuer, to string) *ssoError {
	config, failure := v.oauthConfig(issuer)
	if failure != nil {
		return failure
	}
	a := v.newAttempt(issuer, to)
	_ = v.redirect(config.AuthCodeURL(a.state, oauth2.S256ChallengeOption(a.verifier), oauth2.SetAuthURLParam("nonce", a.nonce)))
	return nil
}

// finishSSO handles the provider's response to an attempt, and starts a session.
func (v *visit) finishSSO(issuer string, a attempt) *ssoError {
	switch query := v.r.URL.Query(); {
	case query.Has("iss") && query.Get("iss") != issuer: // RFC 9207
		return &ssoError{status: http.StatusBadRequest, text: "the response comes from another identity provider"}
	case query.Has("error"):
		return &ssoError{status: http.StatusForbidden,
			text: "the identity provider refused the login: " + oauthError(query.Get("error"), query.Get("error_description"))}
	case query.Get("code") == "":
		return &ssoError{status: http.StatusBadRequest, text: "the identity provider's response has no authorization code"}
	}
	// Any client can make up a code, so requests to the provider are throttled like passwords.
	ctx, cancel := context.WithTimeout(v.r.Context(), loginWait)
	defer cancel()
	end, err := v.options.BeginLogin(ctx, v.peer(v.r).Host)
	if err != nil {
		return &ssoError{status: http.StatusTooManyRequests, text: "too many failed logins from this address; try again in a moment"}
	}
	token, failure := v.redeemCode(issuer, a)
	if failure != nil {
		end(true)
		return failure
	}
	identity := v.options.Policy().Begin(v.peer(v.r))
	refused := identity.IDToken(v.broker.Catalog().Security, v.broker.Now().Elapsed, token, v.options.SSO.ClientID, a.nonce)
	end(refused != nil)
	switch {
	case refused != nil && refused.Temporary:
		return &ssoError{status: http.StatusServiceUnavailable, text: refused.Sentence}
	case refused != nil:
		return &ssoError{status: http.StatusUnauthorized, text: refused.Sentence}
	}
	session := v.newCookie(cookie(v.broker), v.logins.add(identity))
	session.Secure = strings.HasPrefix(v.consoleURL(), "https:")
	http.SetCookie(v.w, session)
	// A redirect would continue a navigation from the provider's site, for which browsers withhold
	// the SameSite=Strict cookie. A refresh starts a navigation from this site.
	v.w.Header().Set("Refresh", "0; url="+a.to)
	v.render("logged-in", &pageData{Title: "Logged in", Data: a.to})
	return nil
}

// redeemCode exchanges the request's authorization code for an ID token.
func (v *visit) redeemCode(issuer string, a attempt) (string, *ssoError) {
	config, failure := v.oauthConfig(issuer)
	if failure != nil {
		return "", failure
	}
	if secret := v.options.SSO.ClientSecret; secret != nil {
		var err error
		if config.ClientSecret, err = secret(); err != nil {
			return "", &ssoError{http.StatusInternalServerError, "the broker cannot read its client secret; see its log", err}
		}
		config.Endpoint.AuthStyle = oauth2.AuthStyleInHeader // the one method that every provider must support
	}
	ctx := context.WithValue(v.r.Context(), oauth2.HTTPClient, v.options.SSO.Provider.Client())
	tokens, err := config.Exchange(ctx, v.r.URL.Query().Get("code"), oauth2.VerifierOption(a.verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return "", codeRefused(refused)
	} else if err != nil {
		return "", providerUnreachable(err)
	}
	token, _ := tokens.Extra("id_token").(string)
	if token == "" {
		return "", &ssoError{status: http.StatusBadGateway,
			text: "the identity provider returned no ID token; allow the scope openid for the console's client"}
	}
	return token, nil
}

// codeRefused describes an error from the token endpoint. It omits the response's body, which may
// echo the request.
func codeRefused(e *oauth2.RetrieveError) *ssoError {
	if e.ErrorCode == "" {
		return providerUnreachable(fmt.Errorf("the token endpoint responded with status %d", e.Response.StatusCode))
	}
	text := "the identity provider refused the authorization code: " + oauthError(e.ErrorCode, e.ErrorDescription)
	if e.ErrorCode == "invalid_client" || e.ErrorCode == "unauthorized_client" {
		text = "the identity provider does not accept the console (" + e.ErrorCode +
			"); check the broker settings oidc.console_client_id and oidc.console_client_secret_file"
	}
	return &ssoError{http.StatusBadGateway, text, fmt.Errorf("the token endpoint responded with %.64q", e.ErrorCode)}
}

func oauthError(code, description string) string {
	if description != "" {
		code += " (" + description + ")"
	}
	return oneLine(code, maxProviderText)
}

// maxReturnPath keeps an attempt's cookie small.
const maxReturnPath = 1024

// returnPath returns the page to show after a login: to, with URL escapes, if it is a path on this
// site, and otherwise "/".
func returnPath(to string) string {
	u, err := url.Parse(localPath(to))
	if err != nil || len(u.RequestURI()) > maxReturnPath {
		return "/"
	}
	return localPath(u.RequestURI()) // again, because escaping can turn /%2F into //
}
