package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// brokerAddresses parses --broker, a comma-separated list of addresses.
func brokerAddresses(text string) ([]string, error) {
	addresses := strings.Split(text, ",")
	for i, a := range addresses {
		addresses[i] = strings.TrimSpace(a)
		host, port, err := net.SplitHostPort(addresses[i])
		if err == nil {
			_, err = net.LookupPort("tcp", port)
		}
		if err != nil || port == "" || strings.ContainsAny(host, "/; \"'") {
			return nil, terminal.Usagef("invalid address %q in --broker or TROUPE_BROKER: must be HOST:PORT, such as "+
				"%s, without http://", a, client.DefaultBroker)
		}
	}
	return addresses, nil
}

// identify finds the user's login, once. If no broker was named, it uses the one in the login file.
func (s *session) identify(ctx context.Context) (*login.Login, error) {
	// A command that polls may reach its broker later. A named user is not prompted twice.
	if s.user != nil && (!s.user.Provisional || s.user.User != "") {
		return s.user, nil
	}
	named := ""
	if s.named == nil || s.named() {
		named = s.broker
	}
	user, err := s.login.Load(ctx, named, s.prompt)
	if err != nil {
		return nil, err
	}
	if user.Broker != "" {
		s.broker = user.Broker
	}
	if s.user == nil {
		for _, warning := range user.Warnings {
			fmt.Fprintln(s.Problems, "warning: "+warning)
		}
	}
	s.user = user
	return user, nil
}

// requestTimeout is how long a command waits for a broker that cannot respond yet. It is shorter
// than a service would use.
const requestTimeout = 10 * time.Second

// with calls use with a client of the brokers on the command line.
//
// The client retries an address where nothing listens, which suits a service. An interactive user
// wants the error immediately, so with pings the broker first.
func (s *session) with(ctx context.Context, use func(*client.Client) error, options ...client.Option) error {
	user, err := s.identify(ctx)
	if err != nil {
		return err
	}
	addresses, err := brokerAddresses(s.broker)
	if err != nil {
		return err
	}
	all := append(user.Options(), client.WithBroker(addresses...), client.WithClientName("troupe "+terminal.Version()), client.WithRequestTimeout(requestTimeout))
	broker, err := client.New(append(all, options...)...)
	if err != nil {
		return err
	}
	defer broker.Close()
	_, err = broker.Ping(ctx)
	if errors.Is(err, client.ErrOutcomeUnknown) && len(addresses) > 1 {
		_, err = broker.Ping(ctx) // That broker has just failed, but another one may respond.
	}
	if err == nil {
		err = use(broker)
	}
	rejected := errors.Is(err, client.ErrTLS) || errors.Is(err, client.ErrLogin) || errors.Is(err, client.CodeLoginRequired)
	if rejected && user.Hint != "" {
		return fmt.Errorf("%w (%s)", err, user.Hint)
	}
	return err
}
