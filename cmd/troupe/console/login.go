package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
)

// logins are the browsers that have logged in. What a user may do is looked up with each request, so that a login counts for no longer than the
// user is there.
type logins struct {
	mu  sync.Mutex
	all map[string]*login // by the token in the browser's cookie
}

type login struct {
	identity *access.Identity
	since    time.Time
	used     time.Time
}

// Bounds of logins.
const (
	mostLogins   = 1000
	longestLogin = 12 * time.Hour
	idleLogin    = 2 * time.Hour
)

// find returns who has a token; nil: nobody any more.
func (l *logins) find(token string) *access.Identity {
	l.mu.Lock()
	defer l.mu.Unlock()
	one := l.all[token]
	if one == nil || time.Since(one.since) > longestLogin || time.Since(one.used) > idleLogin {
		delete(l.all, token)
		return nil
	}
	one.used = time.Now()
	return one.identity
}

// add returns the token of somebody who has just logged in. The login that was not used for longest makes room where there are too many.
func (l *logins) add(identity *access.Identity) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) >= mostLogins {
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

// cookie is the name of the browser's cookie. Cookies do not know ports: each broker of a machine has one of its own.
func cookie(b exchange.Broker) string { return "troupe-" + b.Cluster().Self.String() }

// anonymous reports whether a request is admitted without a login.
func (c *Console) anonymous(b exchange.Broker, r *http.Request) bool {
	return c.options.Open || c.originOf(r).local && !b.Catalog().Security.RequiresLogin()
}

// who returns on whose behalf a request is made: by the cookie of a login, or by a name and a password of its own, as scripts send it. nil: the
// client must log in first.
func (c *Console) who(b exchange.Broker, r *http.Request) *access.Identity {
	users := b.Catalog().Security
	if access.CheckRevocation(users, clientCertificate(r)) != nil {
		return nil // live updates call this again for a request that began before the revocation
	}
	if sent, err := r.Cookie(cookie(b)); err == nil {
		if known := c.logins.find(sent.Value); known != nil && known.Admitted(users) {
			return known
		}
	}
	identity := c.options.Policy().Begin(c.peer(r))
	if name, password, given := r.BasicAuth(); given {
		if c.checkPassword(b, r, identity, name, password) != nil {
			return nil
		}
	}
	// A loopback listener admits anonymous clients, but a trusted proxy may report a remote one.
	if !identity.Admitted(users) || identity.User() == "" && !c.anonymous(b, r) {
		return nil
	}
	return identity
}

// loginWait is how long a login waits for its turn behind others of its address that fail.
const loginWait = 10 * time.Second

// checkPassword lets somebody in by name and password. A failure is answered late, and where many fail the next ones wait for their turn.
func (c *Console) checkPassword(b exchange.Broker, r *http.Request, identity *access.Identity, name, password string) *access.Failure {
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	end, err := c.options.BeginLogin(ctx, c.peer(r).Host)
	if err != nil {
		return &access.Failure{Sentence: "too many failed logins from this address; try again in a moment"}
	}
	failure := identity.Password(b.Catalog().Security, b.Now().Elapsed, name, password)
	end(failure != nil)
	if failure != nil {
		pause(r, failure.Wait)
	}
	return failure
}

// pause waits, unless the browser goes.
func pause(r *http.Request, wait time.Duration) {
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
	case <-r.Context().Done():
	}
}

// loginPage is the form by which people log in.
type loginPage struct{ To, User string }

// askLogin has a browser show the form, and tells programs how to log in.
func (v *visit) askLogin() {
	if v.r.Method == http.MethodGet && Wanted(v.r) && v.r.Header.Get("Accept") != events {
		_ = v.leave("/login?" + url.Values{"to": {v.r.URL.RequestURI()}}.Encode())
		return
	}
	challenge(v.w)
}

// challenge tells a program how to log in.
func challenge(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
	http.Error(w, "401: log in with a username and password", http.StatusUnauthorized)
}

// logIn shows the form, and takes it. It is served to whoever asks.
func (v *visit) logIn() error {
	p := &loginPage{To: ownPath(cmp.Or(v.r.FormValue("to"), "/")), User: v.r.PostFormValue("user")}
	if v.r.Method != http.MethodPost {
		if v.who(v.broker, v.r) != nil { // nobody needs to log in, or has
			return v.leave(p.To)
		}
		v.ensureFormCookie()
		v.render("login", &shown{Title: "Log in", Data: p})
		return nil
	}
	identity := v.options.Policy().Begin(v.peer(v.r))
	if failure := v.checkPassword(v.broker, v.r, identity, p.User, v.r.PostFormValue("password")); failure != nil {
		v.status = http.StatusUnauthorized
		v.render("login", &shown{Title: "Log in", Problem: failure.Sentence, Data: p})
		return nil
	}
	http.SetCookie(v.w, v.newCookie(cookie(v.broker), v.logins.add(identity)))
	return v.leave(p.To)
}

func (v *visit) logOut() error {
	if sent, err := v.r.Cookie(cookie(v.broker)); err == nil {
		v.logins.end(sent.Value)
	}
	expired := v.newCookie(cookie(v.broker), "")
	expired.MaxAge = -1
	http.SetCookie(v.w, expired)
	return v.leave("/login")
}

// ownPath returns a path of this console: a login must lead nobody elsewhere.
func ownPath(to string) string {
	if !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.ContainsAny(to, "\\\r\n\t") {
		return "/"
	}
	return to
}
