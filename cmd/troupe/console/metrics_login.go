package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"time"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

const (
	// maxScrapeLogins is the max number of cached logins. Beyond it, an arbitrary one is evicted.
	maxScrapeLogins = 256
	// scrapeLoginTime is how long a login is cached, and so the interval between its audit events.
	scrapeLoginTime = time.Hour
)

// metricsLogin requires HTTP Basic authentication and the describe permission on the cluster.
//
// Prometheus sends the password with every scrape, so successful logins are cached. A cache key
// covers the user's stored credentials, so it stops matching as soon as the password changes.
// Permissions are checked on every request.
type metricsLogin struct {
	console *Console
	// state returns the users and ACLs, and the monotonic time that the audit log uses. The former
	// is nil until the data directory is open.
	state func() (*catalog.Security, time.Duration)
	// hashKey is random, and keeps the cache from holding passwords or their plain hashes.
	hashKey []byte

	mu     sync.Mutex
	logins map[[sha256.Size]byte]scrapeLogin
}

type scrapeLogin struct {
	identity *access.Identity
	expires  time.Duration
}

// RequireMetricsLogin returns a handler that passes only authorized requests to metrics. Unlike
// [Console.Private], it requires a login even if no other listener does. It accepts any host name,
// because browsers do not send these credentials to another origin.
func (c *Console) RequireMetricsLogin(metrics http.Handler) http.Handler {
	return newMetricsLogin(c, func() (*catalog.Security, time.Duration) {
		if b := c.options.Broker(); b != nil {
			return b.Catalog().Security, b.Now().Elapsed
		}
		return nil, 0
	}).guard(metrics)
}

func newMetricsLogin(c *Console, state func() (*catalog.Security, time.Duration)) *metricsLogin {
	return &metricsLogin{
		console: c, state: state, hashKey: []byte(rand.Text()), logins: make(map[[sha256.Size]byte]scrapeLogin),
	}
}

func (m *metricsLogin) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, message := m.check(r)
		if status == http.StatusOK {
			next.ServeHTTP(w, r)
			return
		}
		if status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
		}
		http.Error(w, fmt.Sprintf("%d: %s", status, message), status)
	})
}

// check returns http.StatusOK if the request may read the metrics, and otherwise the error response.
func (m *metricsLogin) check(r *http.Request) (status int, message string) {
	if !m.console.secure(r) {
		return http.StatusForbidden, "TLS is required: use https"
	}
	security, now := m.state()
	if security == nil {
		return http.StatusServiceUnavailable, "cannot check the login until the broker has opened its data directory"
	}
	peer := m.console.peer(r)
	identity := m.console.options.Policy().Begin(peer)
	user, password, ok := r.BasicAuth()
	if !ok {
		identity.TellMissingLogin(now, "/metrics")
		return http.StatusUnauthorized, "log in with a user name and password (http.metrics_login is set)"
	}
	// Cached logins also wait for their turn. Otherwise a correct guess would bypass the rate limit.
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	end, err := m.console.options.BeginLogin(ctx, peer.Host)
	if err != nil {
		return http.StatusTooManyRequests, "too many failed logins from this address; retry later"
	}
	key := m.cacheKey(security, peer.Host, user, password)
	var failure *access.Failure
	if cached := m.lookup(key, now); cached != nil && cached.Admitted(security) {
		identity = cached
	} else if failure = identity.Password(security, now, user, password); failure == nil {
		m.store(key, scrapeLogin{identity, now + scrapeLoginTime})
	}
	end(failure != nil)
	if failure != nil {
		pause(r, failure.Wait)
		return http.StatusUnauthorized, failure.Sentence
	}
	if !identity.MayCluster(security, catalog.OperationDescribe) {
		identity.TellRefusal(now, &access.Denied{
			User: user, Operation: catalog.OperationDescribe, Resource: catalog.ResourceCluster, Name: catalog.ClusterName,
		})
		return http.StatusForbidden, fmt.Sprintf("user %s is not authorized to describe the cluster; grant the "+
			"permission with `troupe acl allow %[1]s describe cluster`", user)
	}
	return http.StatusOK, ""
}

// cacheKey includes the client's address because ACLs can depend on it.
func (m *metricsLogin) cacheKey(s *catalog.Security, host, user, password string) [sha256.Size]byte {
	var credentials []catalog.Credential
	if known := s.Users.At(user); known != nil {
		credentials = known.Credentials
	} else if operators := m.console.options.Policy().Operators; user == catalog.Operator && operators != nil {
		credentials = operators()
	}
	mac := hmac.New(sha256.New, m.hashKey)
	fmt.Fprintf(mac, "%q %q %q", host, user, password)
	for _, c := range credentials {
		mac.Write(c.StoredKey)
	}
	return [sha256.Size]byte(mac.Sum(nil))
}

// lookup returns a cached login, or nil.
func (m *metricsLogin) lookup(key [sha256.Size]byte, now time.Duration) *access.Identity {
	m.mu.Lock()
	defer m.mu.Unlock()
	if login := m.logins[key]; now < login.expires {
		return login.identity
	}
	delete(m.logins, key)
	return nil
}

func (m *metricsLogin) store(key [sha256.Size]byte, login scrapeLogin) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for other := range m.logins {
		if len(m.logins) < maxScrapeLogins {
			break
		}
		delete(m.logins, other)
	}
	m.logins[key] = login
}
