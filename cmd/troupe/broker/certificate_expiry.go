package broker

import (
	"crypto/x509"
	"time"

	"troupe/cmd/troupe/internal/certwatch"
	"troupe/gateway/certfile"
)

// reviewExpiry checks the dates of the certificates in use. A listener's own certificate is checked by
// its store.
func (b *service) reviewExpiry() {
	const reloaded = "; replace the file, which is reloaded automatically"
	if c := b.credentials.certificates; c != nil {
		b.expiry.Set(certwatch.Source{
			Use: "peer", Advice: "without it, brokers cannot reconnect, so restart none" + reloaded,
			Chain: parseChain(c.Own.Certificate), ChainFile: b.config.Cluster.Certificate,
			Authorities: b.credentials.authorities, AuthoritiesFile: b.config.Cluster.Authority,
		})
	}
	for name, s := range b.clients.certificates {
		intermediates, clients := s.Issuers()
		b.expiry.Set(certwatch.Source{
			Use: "listener_chain", Advice: "without it, clients may reject this broker" + reloaded,
			Chain: parseChain(intermediates), ChainFile: s.Files.Certificate,
		})
		if name == "" { // all stores have the same
			b.expiry.Set(certwatch.Source{
				Use: "client_ca", Advice: "without it, the clients that it signed are rejected" + reloaded,
				Authorities: clients, AuthoritiesFile: s.Files.Clients,
			})
		}
	}
	b.http.metrics.SetCertificateExpiry(b.expiry.Review(time.Now(), b.log))
}

// watchAuthorities watches the CAs of a server that the broker connects to. They are loaded only once.
func (b *service) watchAuthorities(use, server string, file certfile.File) {
	authorities, _ := certfile.Authorities(file) // its user reports an unusable file
	b.expiry.Set(certwatch.Source{
		Use: use, Advice: "without it, " + server + " may be unreachable; replace the file and restart this broker",
		Authorities: authorities, AuthoritiesFile: file.Path,
	})
}

func parseChain(chain [][]byte) (parsed []*x509.Certificate) {
	for _, der := range chain {
		if c, err := x509.ParseCertificate(der); err == nil {
			parsed = append(parsed, c)
		}
	}
	return parsed
}
