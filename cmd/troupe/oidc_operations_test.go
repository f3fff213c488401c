package main

import (
	"net/http"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/tools/oidctest"
	"troupe/simulation/testenv"
)

func TestOIDCOutageDoesNotBlockRestarts(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	p.SetDown(true)
	b := newOIDCBroker(t).trust(t, p)
	for body := ""; !strings.Contains(body, "OpenID") && t.Context().Err() == nil; { // until the first fetch
		status := troupe(t, "", strings.Fields("cluster status"+b.operator)...)
		body = status.out + status.problems
	}
	expectExit(t, "cluster status"+b.operator, cli.ExitUnhealthy, "OpenID provider")
	expectExit(t, "cluster status --exit-when-healthy --timeout 20s"+b.operator, cli.ExitOK, "OpenID provider")
}

func TestOIDCUserDelete(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	b := newOIDCBroker(t).trust(t, p)
	describe := "topic describe orders" + b.as(t, tokenOf(p, "ann"))
	expectExit(t, "user create ann"+b.operator, cli.ExitOK)
	expectExit(t, "acl allow ann all topic:orders"+b.operator, cli.ExitOK)
	expectExit(t, "user delete ann --password-only"+b.operator, cli.ExitOK, "kept 1 ACL")
	expectExit(t, describe, cli.ExitOK)
	expectExit(t, "user create ann"+b.operator, cli.ExitOK)
	expectExit(t, "user delete ann"+b.operator, cli.ExitOK, "OIDC tokens for ann")
	expectExit(t, describe, cli.ExitFailed)
}

func TestOIDCRequestedAudience(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	grant := p.TokenHandler
	p.TokenHandler = func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("audience") != oidctest.Audience {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		grant(w, r)
	}
	list := "topic list --oidc-client-id app --oidc-token-url " + p.URL + "/token" + newOIDCBroker(t).trust(t, p).trusting
	t.Setenv("TROUPE_OIDC_CLIENT_SECRET", oidctest.ClientSecret)
	expectExit(t, list, cli.ExitFailed, "403")
	expectExit(t, list+" --oidc-audience "+oidctest.Audience, cli.ExitOK)
}
