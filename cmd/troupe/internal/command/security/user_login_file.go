package security

import (
	"context"
	"fmt"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/login"
	"troupe/gateway/client"
)

// readNewPassword reads --new-password-file. It trims the password as logins do, so that the same
// file works for them, and warns because other clients do not trim.
func readNewPassword(s *cli.Session, path string) (string, error) {
	password, trimmed, err := login.ReadPassword("--new-password-file", path)
	if trimmed {
		fmt.Fprintf(s.Problems, "warning: the spaces around the password in %s were ignored; leave these spaces out "+
			"when you put the password in TROUPE_PASSWORD or in a Kafka client's configuration\n", path)
	}
	return password, err
}

// saveLogin writes a login file that lists the brokers of the command line, then all others.
func saveLogin(ctx context.Context, s *cli.Session, broker *client.Client, path, user, password string) error {
	l := login.Login{Broker: s.Broker, User: user, Password: password, Authority: s.User.Authority, System: s.User.System}
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		fmt.Fprintf(s.Problems, "warning: cannot list the brokers (%s), so the login file %s lists only %s; add the "+
			"other brokers to its `broker:` key\n", cli.OneLine(err), path, s.Broker)
		return l.WriteFile(path)
	}
	var advertised []string
	for _, n := range cluster.Nodes {
		if n.State != "gone" {
			advertised = append(advertised, n.Gateway)
		}
	}
	l.AddBrokers(advertised)
	return l.WriteFile(path)
}
