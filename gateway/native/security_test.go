package native

import (
	"encoding/base64"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"

	"github.com/google/go-cmp/cmp"
)

// Listing users reveals only the mechanisms and iterations of their credentials.
func TestUsersAreMadeAndDeleted(t *testing.T) {
	b := newFakeBroker(t)
	c := newSessionClient(t, b, exchange.Limits{})
	var made []protocol.Credential
	for _, m := range []catalog.Mechanism{catalog.ScramSHA256, catalog.ScramSHA512} {
		salt := []byte("a salt of sixteen")
		made = append(made, protocol.Credential{Mechanism: m.String(), Iterations: 4096, Salt: salt, SaltedPassword: access.SaltedPassword(m, "pencil", salt, 4096)})
	}
	put := &protocol.PutUserRequest{User: "user", Credentials: made}
	as[*protocol.PutUserResponse](t, c.roundTrip(put))
	want := []protocol.ListedUser{{User: "user", Credentials: []protocol.ListedCredential{{Mechanism: "SCRAM-SHA-256", Iterations: 4096}, {Mechanism: "SCRAM-SHA-512", Iterations: 4096}}}}
	if d := cmp.Diff(want, as[*protocol.ListUsersResponse](t, c.roundTrip(&protocol.ListUsersRequest{})).Users); d != "" {
		t.Errorf("users (-want +got):\n%s", d)
	}
	as[*protocol.DeleteUserResponse](t, c.roundTrip(&protocol.DeleteUserRequest{User: "user", Mechanisms: []string{"SCRAM-SHA-512"}}))
	for _, w := range []struct {
		m    protocol.Message
		code protocol.Code
	}{
		{&protocol.DeleteUserRequest{User: "user", Mechanisms: []string{"SCRAM-SHA-512"}}, protocol.CodeUnknownUser},
		{&protocol.DeleteUserRequest{User: "user", Mechanisms: []string{"PLAIN"}}, protocol.CodeInvalidCredential},
		{&protocol.DeleteUserRequest{User: "_operator"}, protocol.CodeInvalidUser},
		{&protocol.PutUserRequest{User: "user"}, protocol.CodeInvalidCredential},
		{&protocol.PutUserRequest{User: "user", Credentials: []protocol.Credential{{Mechanism: "PLAIN", Salt: []byte("saltsalt"), SaltedPassword: []byte("short")}}}, protocol.CodeInvalidCredential},
		{&protocol.PutUserRequest{User: "user", Credentials: []protocol.Credential{{Mechanism: "SCRAM-SHA-256", Salt: []byte("saltsalt"), SaltedPassword: []byte("short")}}}, protocol.CodeInvalidCredential},
	} {
		if got := c.roundTrip(w.m).err; codeOf(got) != w.code {
			t.Errorf("%+v: %v, want %v", w.m, got, w.code)
		}
	}
	as[*protocol.DeleteUserResponse](t, c.roundTrip(&protocol.DeleteUserRequest{User: "user"}))
	if left := as[*protocol.ListUsersResponse](t, c.roundTrip(&protocol.ListUsersRequest{})).Users; len(left) != 0 {
		t.Errorf("left are %v", left)
	}
}

func TestRulesAreMadeAndDeleted(t *testing.T) {
	b := newFakeBroker(t)
	c := newSessionClient(t, b, exchange.Limits{})
	rules := []protocol.Rule{
		{User: "ann", Host: "::ffff:10.0.0.7", Operation: "read", Resource: "topic", Name: "a-", Prefixed: true},
		{User: "*", Deny: true, Operation: "create", Resource: "cluster"},
	}
	as[*protocol.PutRulesResponse](t, c.roundTrip(&protocol.PutRulesRequest{Rules: rules}))
	want := []protocol.Rule{
		{User: "ann", Host: "10.0.0.7", Operation: "read", Resource: "topic", Name: "a-", Prefixed: true},
		{User: "*", Host: "*", Deny: true, Operation: "create", Resource: "cluster", Name: "kafka-cluster"},
	}
	list := func() []protocol.Rule {
		return as[*protocol.ListRulesResponse](t, c.roundTrip(&protocol.ListRulesRequest{})).Rules
	}
	if d := cmp.Diff(want, list()); d != "" {
		t.Errorf("rules (-want +got):\n%s", d)
	}
	as[*protocol.DeleteRulesResponse](t, c.roundTrip(&protocol.DeleteRulesRequest{Rules: rules[:1]}))
	if d := cmp.Diff(want[1:], list()); d != "" {
		t.Errorf("rules (-want +got):\n%s", d)
	}
	for _, wrong := range []protocol.Rule{
		{User: "ann", Operation: "fly", Resource: "topic", Name: "a"}, {User: "ann", Operation: "read", Resource: "moon", Name: "a"},
		{User: "ann", Operation: "read", Resource: "topic"}, {User: "ann", Operation: "read", Resource: "topic", Name: "a", Host: "example.com"},
	} {
		if got := c.roundTrip(&protocol.PutRulesRequest{Rules: []protocol.Rule{wrong}}).err; codeOf(got) != protocol.CodeInvalidRule {
			t.Errorf("%+v: %v", wrong, got)
		}
	}
}

// The example of RFC 7677, section 3: the keys of the user "user" with the password "pencil".
func TestCredentialOfRFC7677(t *testing.T) {
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	if err != nil {
		t.Fatal(err)
	}
	salted, err := base64.StdEncoding.DecodeString("xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0=")
	if err != nil {
		t.Fatal(err)
	}
	c, err := access.NewCredential(catalog.ScramSHA256, salt, salted, 4096)
	if err != nil {
		t.Fatal(err)
	}
	const stored, server = "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=", "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="
	if s := base64.StdEncoding.EncodeToString([]byte(c.StoredKey)); s != stored {
		t.Errorf("stored key %s", s)
	}
	if s := base64.StdEncoding.EncodeToString([]byte(c.ServerKey)); s != server {
		t.Errorf("server key %s", s)
	}
}
