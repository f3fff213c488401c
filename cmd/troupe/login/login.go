package login

import (
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"strings"

	"troupe/actors/remote"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions"
)

// Login holds a command's credentials and the CAs that it trusts.
type Login struct {
	Broker      string // comma-separated addresses; empty for the default
	User        string // empty if there is no password login
	Password    string
	Authority   []byte // CA certificates in PEM; nil for the system's CAs, if TLS is used
	System      bool   // use TLS with the system's CAs
	Certificate []byte // client certificate and key in PEM; nil for none
	// Token provides OIDC tokens. If it is set, User is empty.
	Token client.TokenSource

	// Warnings are problems with the files that did not prevent loading them.
	Warnings []string
	// Hint is a likely cause to add to the error if the broker rejects the connection or the login.
	Hint string
	// Provisional is set if the default login was skipped because the broker could not be reached
	// to identify it. Loading again may give another result.
	Provisional bool
}

// Options returns the client options for this login. A token, or a password login to another
// machine, always uses TLS.
func (l *Login) Options() []client.Option {
	var options []client.Option
	switch {
	case l.Authority != nil:
		options = append(options, client.WithAuthority(l.Authority))
	case l.System, l.Token != nil, l.User != "" && !onLoopback(l.Broker):
		options = append(options, client.WithTLS(nil))
	}
	if l.Certificate != nil {
		options = append(options, client.WithCertificate(l.Certificate, l.Certificate))
	}
	if l.User != "" {
		options = append(options, client.WithLogin(l.User, l.Password))
	}
	if l.Token != nil {
		options = append(options, client.WithToken(l.Token))
	}
	return options
}

// onLoopback reports whether all addresses are loopback addresses. It returns true for an empty
// list.
func onLoopback(addresses string) bool {
	return addresses == "" || !slices.ContainsFunc(strings.Split(addresses, ","), func(address string) bool {
		host, _, _ := net.SplitHostPort(strings.TrimSpace(address))
		ip := net.ParseIP(host)
		return host != "localhost" && (ip == nil || !ip.IsLoopback())
	})
}

// operatorName is the user name for logins with the cluster secret.
const operatorName = "_operator"

// Operator reports whether this is the login with the cluster secret, which has all permissions.
func (l *Login) Operator() bool { return l.User == operatorName }

// FromSecret returns the operator's login for the cluster whose secret is in a file.
func FromSecret(file string) (*Login, error) { return (&Flags{secretFile: file}).operator("") }

// operator derives the operator's password and CA certificates from the cluster secret.
func (f *Flags) operator(broker string) (*Login, error) {
	for _, other := range []struct{ flag, value string }{
		{"--user", f.user}, {"--password-file", f.passwordFile}, {"--certificate", f.certificate},
		{f.token.given(), f.token.given()},
	} {
		if other.value != "" {
			return nil, terminal.Usagef("--secret-file cannot be combined with %s: the cluster secret always "+
				"authenticates you as the operator",
				other.flag)
		}
	}
	text, err := read("--secret-file", f.secretFile)
	if err != nil {
		return nil, err
	}
	secrets, err := remote.ParseSecrets(text)
	if err != nil {
		return nil, terminal.Usagef("--secret-file %s: %s", f.secretFile, partitions.Reason(err, remote.ErrSecret))
	}
	l := &Login{Broker: broker, User: operatorName, Password: secrets[0].OperatorPassword()}
	if f.authority != "" { // the brokers' certificate is from another CA
		return l, f.loadAuthority(l)
	}
	var problems []error
	for _, s := range secrets {
		authority, err := s.ClientAuthority()
		if err != nil {
			problems = append(problems, err)
			continue
		}
		l.Authority = append(l.Authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate().Raw})...)
	}
	return l, errors.Join(problems...)
}
