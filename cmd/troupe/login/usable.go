package login

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"

	"troupe/cmd/troupe/terminal"
)

// usable says which file is at fault where what a login trusts or shows cannot be used: the client library knows no files.
func (f *Flags) usable(l *Login) error {
	if l.Authority != nil {
		from := f.source()
		if f.authority != "" {
			from = "--authority " + f.authority
		}
		certificates := 0
		for block, rest := pem.Decode(l.Authority); block != nil; block, rest = pem.Decode(rest) {
			if block.Type != "CERTIFICATE" {
				continue
			}
			if _, err := x509.ParseCertificate(block.Bytes); err != nil {
				return terminal.Usagef("%s contains a damaged CA certificate (%v); get a new copy by running `troupe "+
					"cert authority` on a broker host", from, err)
			}
			certificates++
		}
		if certificates == 0 {
			return terminal.Usagef("%s contains no complete CA certificate; get one by running `troupe cert "+
				"authority` on a broker host", from)
		}
	}
	if l.Certificate != nil {
		from := f.source()
		if f.certificate != "" {
			from = "--certificate " + f.certificate
		}
		if _, err := tls.X509KeyPair(l.Certificate, l.Certificate); err != nil {
			return terminal.Usagef("%s must contain both a client certificate and its private key; create them with "+
				"`troupe cert client NAME`", from)
		}
	}
	return nil
}

// source names the login file.
func (f *Flags) source() string {
	if f.file != "" {
		return "--login " + f.file
	}
	return "the login file " + Default()
}

// empty tells whether nothing is known of a login.
func (l *Login) empty() bool {
	return l.Broker == "" && l.User == "" && l.Password == "" && l.Authority == nil && !l.System && l.Certificate == nil
}
