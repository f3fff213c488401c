package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"troupe/gateway/tools/hostcheck"
)

// Max sizes of a form, after URL encoding. The larger one applies only to authenticated requests.
const (
	maxFormBytes        = 64 << 10
	maxProduceFormBytes = 4 << 20
)

// acceptForm parses the body of a POST request and verifies that one of the console's own pages sent
// it. If it returns false, it has written the response.
func (v *visit) acceptForm() bool {
	if v.r.Method != http.MethodPost {
		return true
	}
	limit := int64(maxFormBytes)
	switch v.r.Pattern {
	case produceRoute, "POST /group/reset", "POST /queue/reset", "POST /queue/redrive": // previews list partitions
		limit = maxProduceFormBytes
	}
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, limit)
	if err := v.r.ParseForm(); err != nil {
		if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
			v.fail(http.StatusRequestEntityTooLarge, "Form too large", fmt.Sprintf(
				"The form exceeds the limit of %s after URL encoding. Nothing was changed.", size(limit)))
		} else {
			v.fail(http.StatusBadRequest, "Invalid form", err.Error())
		}
		return false
	}
	if reason := v.checkOrigin(); reason != "" {
		v.fail(http.StatusForbidden, "Form rejected", reason)
		return false
	}
	return true
}

// checkOrigin protects against cross-site request forgery. It returns why a form is rejected, or "".
//
// Browsers send Sec-Fetch-Site over HTTPS and to localhost. Elsewhere, Origin has to match Host,
// which fails behind a proxy that replaces Host. Only in that case does the form's token decide.
func (v *visit) checkOrigin() string {
	if v.crossOrigin.Check(v.r) == nil {
		return ""
	}
	token := v.formToken()
	if token == "" || !hmac.Equal([]byte(token), []byte(v.r.PostFormValue("token"))) {
		return "The form has expired or was sent by another site. Reload the page and try again."
	}
	// Without a login, a page that reaches the proxy by DNS rebinding can read the token.
	from, err := url.Parse(v.r.Header.Get("Origin"))
	if v.anonymous(v.broker, v.r) && (err != nil || from.Host == "" || !hostcheck.Allowed(from.Host, v.options.Hosts)) {
		return "Origin " + oneLine(v.r.Header.Get("Origin"), nameCharacters) +
			" is not allowed: add its host name to the setting gateway.names."
	}
	return ""
}

// formToken returns the token that this browser's forms carry. It is derived from the browser's
// cookies and credentials, so another site cannot obtain it by loading the page itself. It is ""
// if a login is required and the request has neither.
func (v *visit) formToken() string {
	if v.broker == nil {
		return ""
	}
	secrets := [3]string{v.cookieValue(cookie(v.broker)), v.cookieValue(formCookie(v)), v.r.Header.Get("Authorization")}
	if secrets == [3]string{} && !v.anonymous(v.broker, v.r) {
		return ""
	}
	mac := hmac.New(sha256.New, v.formKey)
	fmt.Fprintf(mac, "%q", secrets)
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// formCookie names the cookie that the token of the login form is derived from.
func formCookie(v *visit) string { return cookie(v.broker) + "-form" }

// ensureFormCookie gives the browser a form cookie if it has none.
func (v *visit) ensureFormCookie() {
	if v.cookieValue(formCookie(v)) == "" {
		c := v.newCookie(formCookie(v), rand.Text())
		http.SetCookie(v.w, c)
		v.r.AddCookie(c) // for the token in this response
	}
}

func (v *visit) cookieValue(name string) string {
	if c, err := v.r.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func (v *visit) newCookie(name, value string) *http.Cookie {
	return &http.Cookie{
		Name: name, Value: value, Path: "/", HttpOnly: true, Secure: v.httpsOnly(v.r), SameSite: http.SameSiteStrictMode,
	}
}
