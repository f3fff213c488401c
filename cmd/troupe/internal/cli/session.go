package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// Session is what the commands of one run share.
type Session struct {
	terminal.Session
	Broker string       // comma-separated host:port addresses
	Named  func() bool  // whether the command line or the environment sets Broker
	Login  login.Flags  // the flags that name the user
	Prompt login.Prompt // asks for a password; nil disables prompting
	User   *login.Login // nil until it is needed
	// Started is set once the command line has been parsed. Earlier errors are usage errors.
	Started bool
	yes     bool // see YesFlag

	connection string // see ConnectionFlags
}

// BrokerAddresses parses --broker, a comma-separated list of addresses.
func BrokerAddresses(text string) ([]string, error) {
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

// Identify finds the user's login, once. If no broker was named, it uses the one in the login file.
func (s *Session) Identify(ctx context.Context) (*login.Login, error) {
	// A command that polls may reach its broker later. A named user is not prompted twice.
	if s.User != nil && (!s.User.Provisional || s.User.User != "") {
		return s.User, nil
	}
	named := ""
	if s.Named == nil || s.Named() {
		named = s.Broker
	}
	user, err := s.Login.Load(ctx, named, s.Prompt)
	if err != nil {
		return nil, err
	}
	if user.Broker != "" {
		s.Broker = user.Broker
	}
	if s.User == nil {
		for _, warning := range user.Warnings {
			fmt.Fprintln(s.Problems, "warning: "+warning)
		}
	}
	s.User = user
	return user, nil
}

// RequestTimeout is how long a command waits for a broker that cannot respond yet. It is shorter
// than a service would use.
const RequestTimeout = 10 * time.Second

// WithClient calls use with a client of the brokers on the command line.
//
// The client retries an address where nothing listens, which suits a service. An interactive user
// wants the error immediately, so with pings the broker first.
func (s *Session) WithClient(ctx context.Context, use func(*client.Client) error, options ...client.Option) error {
	user, err := s.Identify(ctx)
	if err != nil {
		return err
	}
	addresses, err := BrokerAddresses(s.Broker)
	if err != nil {
		return err
	}
	all := append(user.Options(), client.WithBroker(addresses...), client.WithClientName("troupe "+terminal.Version()), client.WithRequestTimeout(RequestTimeout))
	broker, err := client.New(append(all, options...)...)
	if err != nil {
		return err
	}
	defer broker.Close()
	_, err = broker.Ping(ctx)
	if connectionBroke(err) && len(addresses) > 1 {
		_, err = broker.Ping(ctx) // That broker has just failed, but another one may respond.
	}
	if err == nil {
		err = markDeletedTopic(ctx, broker, use(broker))
	}
	rejected := errors.Is(err, client.ErrTLS) || errors.Is(err, client.ErrLogin) || errors.Is(err, client.CodeLoginRequired)
	if rejected && user.Hint != "" {
		return fmt.Errorf("%w (%s)", err, user.Hint)
	}
	return err
}

// connectionBroke reports whether a ping failed because its connection ended, before or after it was sent.
func connectionBroke(err error) bool {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return true
	}
	var refusal *client.Error
	return err != nil && !errors.As(err, &refusal) && !errors.Is(err, context.DeadlineExceeded) &&
		!errors.Is(err, client.ErrUnreachable) && !errors.Is(err, client.ErrTLS) && !errors.Is(err, client.ErrLogin)
}

// Statusf prints a line of progress to standard error.
func (s *Session) Statusf(format string, values ...any) {
	fmt.Fprintf(s.Hints(s.Problems), format+"\n", values...)
}

// DescribeConcurrency is the number of concurrent DescribeTopic requests.
const DescribeConcurrency = 16

// Connected returns the RunE of a command that only needs a client.
func (s *Session) Connected(run func(*cobra.Command, []string, *client.Client) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, arguments []string) error {
		return s.WithClient(c.Context(), func(broker *client.Client) error { return run(c, arguments, broker) })
	}
}

// Printf writes to standard output.
func (s *Session) Printf(format string, values ...any) error {
	_, err := fmt.Fprintf(s.Hints(s.Out), format, values...)
	return err
}

// Resultf prints object with --output json, and otherwise the text. The work is done by then, so a
// text that cannot be written does not fail the command.
func (s *Session) Resultf(object any, format string, values ...any) error {
	if s.Output == "json" {
		return s.JSON(object)
	}
	fmt.Fprintf(s.Hints(s.Out), format, values...)
	return nil
}
