package console

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
)

// metricsLogin admits scrapes. One that needs a login must have a password or a bearer token, and the
// describe permission on the cluster.
//
// Prometheus sends the password with every scrape, so successful logins are cached. Permissions
// are checked on every request.
type metricsLogin struct {
	console *Console
	// state returns the users and ACLs, and the monotonic time that the audit log uses. The former
	// is nil until the catalog is loaded.
	state func() (*catalog.Security, time.Duration)
	// waived reports whether a request needs no login under those users and ACLs, which may be nil.
	waived    func(*catalog.Security, *http.Request) bool
	passwords access.PasswordCache
}

// RequireMetricsLogin returns a handler that passes only authorized requests to metrics, which must omit
// what is [Hidden]. It requires a login even if no listener does. It accepts any host name, because
// browsers do not send these credentials to another origin.
func (c *Console) RequireMetricsLogin(metrics http.Handler) http.Handler {
	return c.guardMetrics(metrics, func(*catalog.Security, *http.Request) bool { return false })
}

// PrivateMetrics is like RequireMetricsLogin, but requires a login only when [Console.Private] does.
func (c *Console) PrivateMetrics(metrics http.Handler) http.Handler {
	return c.guardMetrics(metrics, func(s *catalog.Security, r *http.Request) bool {
		return s == nil && c.options.Open || s != nil && c.public(s, r)
	})
}

// PublicMetrics is like RequireMetricsLogin, but never requires a login.
func (c *Console) PublicMetrics(metrics http.Handler) http.Handler {
	return c.guardMetrics(metrics, func(*catalog.Security, *http.Request) bool { return true })
}

func (c *Console) guardMetrics(metrics http.Handler, waived func(*catalog.Security, *http.Request) bool) http.Handler {
	return (&metricsLogin{console: c, waived: waived, state: func() (*catalog.Security, time.Duration) {
		if b := c.options.Broker(); b != nil {
			return b.Catalog().Security, b.Now().Elapsed
		}
		return nil, 0
	}}).guard(metrics)
}

// scraper is the client of an admitted scrape. The request's context has it under scraperKey.
type scraper struct {
	identity *access.Identity
	security *catalog.Security // nil until the catalog is loaded
}

type scraperKey struct{}

// Hidden reports whether a scrape may not learn a resource's name: an ACL denies its client to describe
// the resource, or the ACLs are not known yet.
func Hidden(r *http.Request, of catalog.ResourceType, name string) bool {
	s, _ := r.Context().Value(scraperKey{}).(scraper)
	return s.security == nil || s.identity.Denies(s.security, catalog.OperationDescribe, of, name)
}

func (m *metricsLogin) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		security, now := m.state()
		identity, status, message := m.check(r, security, now)
		if identity != nil {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), scraperKey{}, scraper{identity, security})))
			return
		}
		if status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
		}
		http.Error(w, fmt.Sprintf("%d: %s", status, message), status)
	})
}

// check returns the client of a request that may read the metrics, and otherwise nil and the error response.
func (m *metricsLogin) check(r *http.Request, security *catalog.Security, now time.Duration) (_ *access.Identity, status int, message string) {
	peer := m.console.peer(r)
	switch {
	case m.waived(security, r):
		return m.console.open.Begin(peer), http.StatusOK, ""
	case security == nil:
		return nil, http.StatusServiceUnavailable, noCatalog
	case !m.console.secure(r):
		return nil, http.StatusForbidden, "TLS is required: use https"
	}
	user, password, ok := r.BasicAuth()
	token, hasToken := bearerToken(security, r)
	if !ok && !hasToken {
		m.console.options.Policy().Begin(peer).TellMissingLogin(now, "/metrics")
		return nil, http.StatusUnauthorized, "log in as a user that has the describe permission on the cluster"
	}
	// Cached logins also wait for their turn. Otherwise a correct guess would bypass the rate limit.
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	end, err := m.console.options.BeginLogin(ctx, peer.Host)
	if err != nil {
		return nil, http.StatusTooManyRequests, "too many failed logins from this address; retry later"
	}
	var identity *access.Identity
	var failure *access.Failure
	if hasToken {
		identity = m.console.options.Policy().Begin(peer)
		failure = identity.Token(security, now, token)
		user = identity.User()
	} else {
		identity, failure = m.passwords.Login(m.console.options.Policy(), security, now, peer, user, password)
	}
	end(failure != nil)
	if failure != nil {
		_ = task.Sleep(r.Context(), failure.Wait)
		if failure.Temporary {
			return nil, http.StatusServiceUnavailable, failure.Sentence
		}
		return nil, http.StatusUnauthorized, failure.Sentence
	}
	if !identity.MayCluster(security, catalog.OperationDescribe) {
		identity.TellRefusal(now, &access.Denied{
			User: user, Operation: catalog.OperationDescribe, Resource: catalog.ResourceCluster, Name: catalog.ClusterName,
		})
		return nil, http.StatusForbidden, fmt.Sprintf("user %s is not authorized to describe the cluster; grant the "+
			"permission with `troupe acl allow %[1]s describe cluster`", user)
	}
	return identity, http.StatusOK, ""
}
