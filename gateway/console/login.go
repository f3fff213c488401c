package console

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
)

// logins holds the browsers' login sessions. Each request checks its session's identity, so a session
// does not outlive the password or token that began it.
type logins struct {
	mu  sync.Mutex
	all map[string]*login // by the token in the browser's cookie
}

type login struct {
	identity *access.Identity
	since    time.Time
	used     time.Time
}

// Limits of login sessions.
const (
	maxLogins        = 1000
	maxLoginAge      = 12 * time.Hour
	loginIdleTimeout = 2 * time.Hour
)

// find returns the identity for a token, or nil if the token is unknown or expired.
func (l *logins) find(token string) *access.Identity {
	l.mu.Lock()
	defer l.mu.Unlock()
	one := l.all[token]
	if one == nil || time.Since(one.since) > maxLoginAge || time.Since(one.used) > loginIdleTimeout {
		delete(l.all, token)
		return nil
	}
	one.used = time.Now()
	return one.identity
}

// add starts a session and returns its token. At the limit, it evicts the least recently used
// session.
func (l *logins) add(identity *access.Identity) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) >= maxLogins {
		oldest := ""
		for token, one := range l.all {
			if oldest == "" || one.used.Before(l.all[oldest].used) {
				oldest = token
			}
		}
		delete(l.all, oldest)
	}
	token := rand.Text()
	l.all[token] = &login{identity, time.Now(), time.Now()}
	return token
}

func (l *logins) end(token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.all, token)
}

// cookie returns the name of the session cookie. It includes the broker's ID, because cookies are
// not scoped by port and a machine may run several brokers.
func cookie(b exchange.Broker) string { return "troupe-" + b.Cluster().Self.String() }

// anonymous reports whether a request is admitted without a login.
func (c *Console) anonymous(b exchange.Broker, r *http.Request) bool {
	return c.options.Open || c.originOf(r).local && !c.clientsLogIn(b.Catalog().Security)
}

// authenticate returns a request's identity, from its session cookie or from the password or
// bearer token that scripts send. It returns nil if the client must log in first.
func (c *Console) authenticate(b exchange.Broker, r *http.Request) *access.Identity {
	users := b.Catalog().Security
	identity := c.options.Policy().Begin(c.peer(r))
	if identity.Expired(users, b.Now().Elapsed) {
		return nil // live updates call this again for a request whose certificate has lapsed since
	}
	if sent, err := r.Cookie(cookie(b)); err == nil {
		if known := c.logins.find(sent.Value); known != nil && known.CheckSession(users, b.Now().Elapsed) == nil {
			return known.At(c.peer(r)) // the browser may have moved to another network
		}
	}
	if name, password, given := r.BasicAuth(); given {
		if c.checkPassword(b, r, identity, name, password) != nil {
			return nil
		}
	} else if token, given := bearerToken(users, r); given {
		if c.limitLogin(r, func() *access.Failure { return identity.Token(users, b.Now().Elapsed, token) }) != nil {
			return nil
		}
	}
	// A loopback listener admits anonymous clients, but a trusted proxy may report a remote one.
	if !identity.Admitted(users) || identity.User() == "" && !c.anonymous(b, r) {
		return nil
	}
	return identity
}

// sessionEnded reports whether the browser has logged out or lost its session since the request
// began. A request with credentials of its own needs no cookie.
func (v *visit) sessionEnded() bool {
	if v.identity.Expired(v.broker.Catalog().Security, v.broker.Now().Elapsed) {
		return true
	}
	_, _, password := v.r.BasicAuth()
	if _, token := bearerToken(v.broker.Catalog().Security, v.r); password || token {
		return false
	}
	now := v.authenticate(v.broker, v.r)
	return now == nil || now.User() != v.identity.User()
}

// loginWait is how long a login waits for its turn behind failing logins from the same address.
const loginWait = 10 * time.Second

// checkPassword authenticates a user by name and password. It delays the response to a failure, and
// after many failures further logins must wait their turn.
func (c *Console) checkPassword(b exchange.Broker, r *http.Request, identity *access.Identity, name, password string) *access.Failure {
	return c.limitLogin(r, func() *access.Failure {
		return identity.Password(b.Catalog().Security, b.Now().Elapsed, name, password)
	})
}

// loginPage is the login form.
type loginPage struct {
	To, User string
	SSO      string // the link that starts a login through the provider, or ""
	Provider string // its host name
}

func (v *visit) showLogin(p *loginPage, problem string) {
	if issuer, err := url.Parse(v.ssoIssuer()); err == nil && issuer.Host != "" {
		p.SSO, p.Provider = ssoPath+"?"+url.Values{"to": {p.To}}.Encode(), issuer.Hostname()
	}
	if v.r.Method != http.MethodPost {
		v.ensureFormCookie()
	}
	v.render("login", &pageData{Title: "Log in", Problem: problem, Data: p})
}

// requireLogin leads a browser to the login form, and sends other clients a challenge.
func (v *visit) requireLogin() {
	if rejectBearer(v.w, v.broker.Catalog().Security, v.r) {
		return
	}
	if v.r.Method == http.MethodGet && Wanted(v.r) && v.r.Header.Get("Accept") != events {
		_ = v.redirect("/login?" + url.Values{"to": {v.r.URL.RequestURI()}}.Encode())
		return
	}
	if v.r.Method == http.MethodPost && Wanted(v.r) && v.r.Header.Get("Authorization") == "" {
		v.offerResend()
		return
	}
	challenge(v.w)
}

// challenge responds with 401 and requests basic authentication.
func challenge(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
	http.Error(w, "401: log in with a username and password", http.StatusUnauthorized)
}

// logIn shows and processes the login form. It requires no authentication.
func (v *visit) logIn() error {
	p := &loginPage{To: localPath(cmp.Or(v.r.FormValue("to"), "/")), User: v.r.PostFormValue("user")}
	if v.r.Method != http.MethodPost {
		if v.authenticate(v.broker, v.r) != nil { // already logged in, or no login is required
			return v.redirect(p.To)
		}
		v.showLogin(p, "")
		return nil
	}
	identity := v.options.Policy().Begin(v.peer(v.r))
	if failure := v.checkPassword(v.broker, v.r, identity, p.User, v.r.PostFormValue("password")); failure != nil {
		v.status = http.StatusUnauthorized
		v.showLogin(p, failure.Sentence)
		return nil
	}
	http.SetCookie(v.w, v.newCookie(cookie(v.broker), v.logins.add(identity)))
	return v.redirect(p.To)
}

func (v *visit) logOut() error {
	if sent, err := v.r.Cookie(cookie(v.broker)); err == nil {
		v.logins.end(sent.Value)
	}
	expired := v.newCookie(cookie(v.broker), "")
	expired.MaxAge = -1
	http.SetCookie(v.w, expired)
	return v.redirect("/login")
}

// localPath returns to if it is a path on this site, and otherwise "/", so that a login cannot
// redirect elsewhere.
func localPath(to string) string {
	if !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.ContainsAny(to, "\\\r\n\t") {
		return "/"
	}
	return to
}
