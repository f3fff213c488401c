package console

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"troupe/cmd/internal/task"
	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

// metricsLogin requires a password or a bearer token, and the describe permission on the cluster.
//
// Prometheus sends the password with every scrape, so successful logins are cached. Permissions
// are checked on every request.
type metricsLogin struct {
	console *Console
	// state returns the users and ACLs, and the monotonic time that the audit log uses. The former
	// is nil until the data directory is open.
	state     func() (*catalog.Security, time.Duration)
	passwords access.PasswordCache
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
	return &metricsLogin{console: c, state: state}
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
	user, password, ok := r.BasicAuth()
	token, hasToken := bearerToken(security, r)
	if !ok && !hasToken {
		m.console.options.Policy().Begin(peer).TellMissingLogin(now, "/metrics")
		return http.StatusUnauthorized, "log in with a user name and password (http.metrics_login is set)"
	}
	// Cached logins also wait for their turn. Otherwise a correct guess would bypass the rate limit.
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	end, err := m.console.options.BeginLogin(ctx, peer.Host)
	if err != nil {
		return http.StatusTooManyRequests, "too many failed logins from this address; retry later"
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
			return http.StatusServiceUnavailable, failure.Sentence
		}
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
