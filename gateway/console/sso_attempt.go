package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// attempt is a login for which a browser was sent to the provider.
//
// The broker stores nothing for it, so clients without a login can neither fill its memory nor
// evict the attempts of others. The browser keeps a cookie for each attempt:
//
//	troupe-BROKER-oidc-STATE = DEADLINE "." base64(TO) "." base64(MAC)
//
// The nonce and the PKCE verifier are derived from the state, with the key that signs the cookie.
type attempt struct {
	state, nonce, verifier string
	to                     string // the page to show after the login
}

const (
	attemptTimeout = 10 * time.Minute
	// maxAttempts limits the cookies of one browser, which must fit into a proxy's header limit.
	maxAttempts = 4
)

func (v *visit) attemptPrefix() string { return cookie(v.broker) + "-oidc-" }

// derive returns a secret of 43 characters that depends on a purpose and on values.
func (v *visit) derive(purpose string, values ...string) string {
	mac := hmac.New(sha256.New, v.formKey)
	fmt.Fprintf(mac, "%s %q", purpose, values)
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func (v *visit) attemptFor(state, to string) attempt {
	return attempt{state: state, nonce: v.derive("nonce", state), verifier: v.derive("verifier", state), to: to}
}

// newAttempt gives the browser the cookie for a new attempt, and removes its oldest ones.
func (v *visit) newAttempt(issuer, to string) attempt {
	var earlier []string // browsers send the oldest first
	for _, c := range v.r.Cookies() {
		if strings.HasPrefix(c.Name, v.attemptPrefix()) {
			earlier = append(earlier, c.Name)
		}
	}
	for _, name := range earlier[:max(0, len(earlier)-maxAttempts+1)] {
		v.setAttemptCookie(name, "", -1)
	}
	state := rand.Text()
	deadline := strconv.FormatInt(int64(v.broker.Now().Elapsed+attemptTimeout), 10)
	path := base64.RawURLEncoding.EncodeToString([]byte(to))
	value := deadline + "." + path + "." + v.derive("attempt", state, issuer, deadline, path)
	v.setAttemptCookie(v.attemptPrefix()+state, value, int(attemptTimeout.Seconds()))
	return v.attemptFor(state, to)
}

// takeAttempt returns the attempt that the provider's response belongs to, and removes its cookie.
// Another site cannot log a browser in as a user of its choice, because the browser lacks the cookie
// for that state.
func (v *visit) takeAttempt(issuer string) (attempt, *ssoError) {
	state := v.r.URL.Query().Get("state")
	name := v.attemptPrefix() + state
	parts := strings.Split(v.cookieValue(name), ".")
	if len(parts) != 3 || !hmac.Equal([]byte(parts[2]), []byte(v.derive("attempt", state, issuer, parts[0], parts[1]))) {
		return attempt{}, &ssoError{status: http.StatusBadRequest, text: "this login has expired, is already complete, " +
			"or was started in another browser or at another broker; log in again. If this repeats, open the console at " +
			v.consoleURL() + ", and have a load balancer keep each browser on one broker"}
	}
	v.setAttemptCookie(name, "", -1)
	deadline, _ := strconv.ParseInt(parts[0], 10, 64) // both are signed, and so well-formed
	to, _ := base64.RawURLEncoding.DecodeString(parts[1])
	if v.broker.Now().Elapsed > time.Duration(deadline) {
		return attempt{}, &ssoError{status: http.StatusBadRequest,
			text: fmt.Sprintf("the login took more than %.0f minutes; log in again", attemptTimeout.Minutes())}
	}
	return v.attemptFor(state, string(to)), nil
}

// setAttemptCookie sets a cookie that the browser also sends when it comes from the provider's site.
func (v *visit) setAttemptCookie(name, value string, maxAge int) {
	http.SetCookie(v.w, &http.Cookie{
		Name: name, Value: value, Path: ssoPath, MaxAge: maxAge,
		HttpOnly: true, Secure: strings.HasPrefix(v.consoleURL(), "https:"), SameSite: http.SameSiteLaxMode,
	})
}
