package login

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/certfile"
	"troupe/gateway/client"
)

// clusterCAPrefix starts the common name of a CA that is derived from a cluster secret. Such a CA
// issues server certificates only to the brokers of its cluster.
const clusterCAPrefix = "Troupe client authority "

// probeTimeout limits the retries of each request that identifies a broker.
const probeTimeout = 5 * time.Second

// forUnlisted returns the default login if the given brokers, which it does not list, belong to its
// cluster. Otherwise it returns an empty login whose Hint has the reason.
func (f *Flags) forUnlisted(ctx context.Context, l *Login, brokers string) *Login {
	err := f.checkSameCluster(ctx, l, splitAddresses(brokers))
	if err == nil {
		return l
	}
	return &Login{
		Hint:        fmt.Sprintf("the default login, which is for %s, was not used because %v", l.Broker, err),
		Provisional: errors.Is(err, errUnreachable),
	}
}

var errUnreachable = errors.New("the broker could not be reached")

// checkSameCluster sends no credentials to the addresses. If it succeeds, they are sent later, and
// only over connections that were verified with the same CA.
func (f *Flags) checkSameCluster(ctx context.Context, l *Login, addresses []string) error {
	if f.certificate != "" {
		return errors.New("--certificate takes precedence")
	}
	if l.Authority == nil && !l.System && (l.User == "" || onLoopback(l.Broker)) {
		return errors.New("that login has no CA certificate to verify the requested broker")
	}
	trust, authorities := client.WithTLS(nil), []*x509.Certificate(nil)
	if l.Authority != nil {
		var err error
		if authorities, err = certfile.Authorities(certfile.File{Data: l.Authority, Label: "it"}); err != nil {
			return err
		}
		trust = client.WithAuthority(l.Authority)
	}
	if f.authority != "" && !f.trustsOnly(authorities) {
		return errors.New("--authority selects another CA")
	}
	err := connect(addresses, []client.Option{trust}, func(c *client.Client) error {
		_, err := c.Ping(ctx)
		return err
	})
	switch {
	case errors.Is(err, client.ErrTLS):
		return errors.New("the broker has no certificate from that login's CA")
	case err != nil:
		return errUnreachable
	}
	shared := func(c *x509.Certificate) bool { return !strings.HasPrefix(c.Subject.CommonName, clusterCAPrefix) }
	if len(authorities) > 0 && !slices.ContainsFunc(authorities, shared) {
		return nil
	}
	return checkAdvertised(ctx, l, addresses)
}

// trustsOnly reports whether --authority selects exactly these CAs, where none means the system's.
func (f *Flags) trustsOnly(authorities []*x509.Certificate) bool {
	if f.authority == systemAuthority {
		return len(authorities) == 0
	}
	file, err := certfile.Read(f.authority)
	if err != nil {
		return false
	}
	given, err := certfile.Authorities(file)
	return err == nil && bytes.Equal(certfile.EncodeAuthorities(given), certfile.EncodeAuthorities(authorities))
}

// checkAdvertised asks the login's own brokers whether the addresses are in their cluster. A public
// or company CA proves too little, because it also signs other clusters and unrelated servers.
func checkAdvertised(ctx context.Context, l *Login, addresses []string) error {
	var members []string
	err := connect(splitAddresses(l.Broker), l.Options(), func(c *client.Client) (err error) {
		members, err = c.ListBrokers(ctx)
		return err
	})
	if err != nil {
		return errors.New("that login's brokers did not confirm that the requested address belongs to their cluster")
	}
	for _, address := range addresses {
		if !slices.Contains(members, address) {
			return fmt.Errorf("the cluster named in the login file does not advertise %s; to use the file "+
				"anyway, pass it with --login", address)
		}
	}
	return nil
}

func connect(addresses []string, options []client.Option, use func(*client.Client) error) error {
	c, err := client.New(append(options, client.WithBroker(addresses...), client.WithRequestTimeout(probeTimeout))...)
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}
