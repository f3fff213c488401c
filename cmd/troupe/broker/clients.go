package broker

import (
	"crypto/rand"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/console"
	"troupe/gateway/tools/oidc"
	"troupe/partitions/catalog"
)

// clients holds the certificates and login state that the broker's client listeners share.
type clients struct {
	certificates certificateStores
	audit        *access.Audit
	provider     *oidc.Provider
	logins       access.Logins                        // of all listeners
	rates        gateway.LoginRates                   // of all listeners
	saltKey      []byte                               // see access.Policy
	operators    atomic.Pointer[[]catalog.Credential] // one for each secret
}

// openClients loads the configured certificates. If the cluster has no secret, whatever depends on
// one is set up later, by loadOwnSecret.
func (b *service) openClients() error {
	stores, err := b.openCertificates()
	if err != nil {
		return terminal.Usagef("%v", err)
	}
	provider, err := b.openProvider()
	if err != nil {
		return err
	}
	b.clients = &clients{certificates: stores, audit: access.NewAudit(b.log), provider: provider}
	if len(b.credentials.secrets) == 0 {
		return nil
	}
	return b.clients.setSecrets(b.credentials.secrets)
}

// loadOwnSecret loads or generates a secret for this broker's clients if the cluster has none. The
// broker starts even if the secret cannot be stored, for example on a full disk.
func (b *service) loadOwnSecret() error {
	if len(b.credentials.secrets) > 0 {
		return nil
	}
	generate := func() (string, error) { return remote.NewSecret(rand.Reader) }
	text, err := b.directory.Secret(generate)
	var secrets []remote.Secret
	if err == nil {
		secrets, err = remote.ParseSecrets(text)
	}
	if err != nil {
		b.log.Warn("cannot load or store the broker's generated secret; logins with --secret-file will fail, and the "+
			"broker's CA will change at the next restart",
			"reason", err, "next",
			"free up disk space or fix the file `secret` in the data directory, then restart; alternatively, use "+
				"--secret-file")
		generated, err := generate()
		if err != nil {
			return err
		}
		if secrets, err = remote.ParseSecrets([]byte(generated)); err != nil {
			return err
		}
	}
	return b.clients.setSecrets(secrets)
}

// setSecrets derives the operator credentials, the certificates and, the first time, the salt key
// from the secrets.
func (c *clients) setSecrets(secrets []remote.Secret) error {
	if c.saltKey == nil {
		c.saltKey = secrets[0].SaltKey()
	}
	var passwords []string
	for _, s := range secrets {
		passwords = append(passwords, s.OperatorPassword())
	}
	operators := access.OperatorCredentials(c.saltKey, passwords...)
	c.operators.Store(&operators)
	return c.certificates.setSecrets(secrets)
}

// encryption returns a listener's TLS policy. TLS is required unless the address is loopback or
// --insecure is set.
func (b *service) encryption(address string) gateway.Encryption {
	return gateway.Encryption{TLS: b.clients.certificates.shared().TLS(), Plain: b.config.Gateway.Insecure || isLoopback(hostOf(address))}
}

// gatewayListener adds the TLS and login policies to a listener. address is the configured one.
func (b *service) gatewayListener(l net.Listener, address string) gateway.Listener {
	return gateway.Listener{Listener: reservingListener{l, b.directory}, Encryption: b.encryption(address), Policy: b.policy(address)}
}

// policy returns a listener's login policy. The secrets must have been set.
func (b *service) policy(address string) *access.Policy {
	return &access.Policy{
		Open: b.config.Gateway.Insecure, Loopback: isLoopback(hostOf(address)), Key: b.clients.saltKey, Audit: b.clients.audit,
		Logins:          &b.clients.logins,
		Tokens:          &access.Tokens{Keys: b.clients.provider, Now: time.Now},
		Now:             time.Now,
		Trusts:          b.clients.certificates.trusts,
		CertificateName: access.CertificateName(b.config.Gateway.CertificateName),
		Operators:       func() []catalog.Credential { return *b.clients.operators.Load() },
	}
}

// consoleOptions returns the console's options. Browsers must log in like other clients.
func (b *service) consoleOptions() console.Options {
	address := b.config.HTTP.Address
	return console.Options{
		Hosts: b.allowedHosts(), Local: isLoopback(hostOf(address)), Open: b.config.Gateway.Insecure,
		Policy: func() *access.Policy { return b.policy(address) }, BeginLogin: b.clients.rates.Begin, Log: b.log,
		TrustedProxies: b.config.HTTP.Proxies(), Limits: b.config.Gateway.Limits, Settings: b.shown, SSO: b.consoleSSO(),
		ClientsOnNetwork: slices.ContainsFunc(b.clientListeners(), func(a string) bool { return a != "" && !isLoopback(hostOf(a)) }),
	}
}

// clientListeners returns the configured addresses of the listeners for clients. A disabled one's is "".
func (b *service) clientListeners() []string {
	addresses := []string{b.config.Gateway.Address, b.config.Registry.Address, b.config.REST.Address}
	for _, l := range b.config.Kafka.All() {
		addresses = append(addresses, l.Address)
	}
	return addresses
}

// allowedHosts returns the host names that HTTP requests may use, besides those that console.Guard allows.
func (b *service) allowedHosts() []string {
	return append(strings.Split(b.config.Gateway.Names, ","), b.config.Cluster.Advertise)
}

// clientHosts returns the names and addresses by which clients may know this machine.
func (b *service) clientHosts() []string {
	hosts := []string{"localhost", "127.0.0.1", "::1", b.config.Cluster.Advertise}
	hosts = append(hosts, strings.Split(b.config.Gateway.Names, ",")...)
	for _, l := range b.config.Kafka.All() {
		hosts = append(hosts, hostOf(l.Advertise))
	}
	for _, address := range append(b.clientListeners(), b.config.HTTP.Address) {
		if host := hostOf(address); address != "" && !isWildcard(host) {
			hosts = append(hosts, host)
		} else if address != "" {
			hosts = append(hosts, localHosts()...)
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return host == "" })
}

// localHosts returns this machine's host name and the addresses that other machines could reach.
func localHosts() (hosts []string) {
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return hosts // an operator can add the rest with --advertise and --names
	}
	for _, a := range addresses {
		if on, ok := a.(*net.IPNet); ok && on.IP.IsGlobalUnicast() {
			hosts = append(hosts, on.IP.String())
		}
	}
	return hosts
}
