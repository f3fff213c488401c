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
)

// Login is who runs a command, and whom it trusts.
type Login struct {
	Broker      string // addresses, with commas; empty: the default one
	User        string // empty: nobody logs in by a password
	Password    string
	Authority   []byte // in PEM; nil: that of the machine, where it matters
	System      bool   // TLS is wanted, with the authorities of the machine
	Certificate []byte // with its key, in PEM; nil: none

	// Warnings are problems with the files that did not prevent loading them.
	Warnings []string
	// Hint is a likely cause to add to the error if the broker rejects the connection or the login.
	Hint string
	// Provisional is set if the default login was skipped because the broker could not be reached
	// to identify it. Loading again may give another result.
	Provisional bool
}

// Options are what a client needs to connect as this login. Who logs in at another machine speaks TLS.
func (l *Login) Options() []client.Option {
	var options []client.Option
	switch {
	case l.Authority != nil:
		options = append(options, client.WithAuthority(l.Authority))
	case l.System, l.User != "" && !onLoopback(l.Broker):
		options = append(options, client.WithTLS(nil))
	}
	if l.Certificate != nil {
		options = append(options, client.WithCertificate(l.Certificate, l.Certificate))
	}
	if l.User != "" {
		options = append(options, client.WithLogin(l.User, l.Password))
	}
	return options
}

// onLoopback tells whether all addresses are of this machine; none are.
func onLoopback(addresses string) bool {
	return addresses == "" || !slices.ContainsFunc(strings.Split(addresses, ","), func(address string) bool {
		host, _, _ := net.SplitHostPort(strings.TrimSpace(address))
		ip := net.ParseIP(host)
		return host != "localhost" && (ip == nil || !ip.IsLoopback())
	})
}

// operatorName is the user that whoever has the cluster's secret logs in as.
const operatorName = "_operator"

// Operator tells whether it is whoever has the cluster's secret, who may do everything.
func (l *Login) Operator() bool { return l.User == operatorName }

// operator is who has the cluster's secret: all that it takes follows from that.
func (f *Flags) operator(broker string) (*Login, error) {
	for _, other := range []struct{ flag, value string }{
		{"--user", f.user}, {"--password-file", f.passwordFile}, {"--certificate", f.certificate},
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
		return nil, terminal.Usagef("--secret-file %s: %s", f.secretFile, strings.TrimSuffix(err.Error(), ": "+remote.ErrSecret.Error()))
	}
	l := &Login{Broker: broker, User: operatorName, Password: secrets[0].OperatorPassword()}
	if f.authority != "" { // the brokers have a certificate of somebody else's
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
