package console

import (
	"context"
	"fmt"
	"net/http"

	"troupe/gateway/access"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
)

// bearerToken returns a request's token, if it has one and the cluster accepts tokens. Otherwise the
// header is ignored, because a proxy may add it for its own purposes.
func bearerToken(s *catalog.Security, r *http.Request) (token string, ok bool) {
	token, ok = access.BearerToken(r.Header.Get("Authorization"))
	return token, ok && s.OIDC.Enabled()
}

// limitLogin runs a login in its turn, and delays the response if it fails.
func (c *Console) limitLogin(r *http.Request, logIn func() *access.Failure) *access.Failure {
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	end, err := c.options.BeginLogin(ctx, c.peer(r).Host)
	if err != nil {
		return &access.Failure{Sentence: "too many failed logins from this address; try again in a moment"}
	}
	failure := logIn()
	end(failure != nil)
	if failure != nil {
		_ = task.Sleep(r.Context(), failure.Wait)
	}
	return failure
}

// rejectBearer responds to a request that has a token but was not authenticated, and reports whether
// it has.
func rejectBearer(w http.ResponseWriter, s *catalog.Security, r *http.Request) bool {
	if _, ok := bearerToken(s, r); !ok {
		return false
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="troupe", error="invalid_token"`)
	http.Error(w, fmt.Sprintf("%d: the token was not accepted; the broker's log has the cause under `login failed`",
		http.StatusUnauthorized), http.StatusUnauthorized)
	return true
}
