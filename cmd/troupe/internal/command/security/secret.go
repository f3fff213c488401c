package security

import (
	"crypto/rand"

	"github.com/spf13/cobra"

	"troupe/actors/remote"
	"troupe/cmd/troupe/internal/cli"
)

// SecretCommand returns `troupe secret`.
func SecretCommand(s *cli.Session) *cobra.Command {
	return cli.Group("secret", "Generate a cluster secret", secretNewCommand(s))
}

func secretNewCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "new",
		Short: "Print a new cluster secret",
		Long: `Prints a new cluster secret of 32 random bytes. Pass the same secret to every broker with --secret-file.
It authenticates brokers and encrypts all traffic between them, including gossip. Keep the file private: it gives
full access to the cluster.

A secret file has one secret per line. A broker authenticates itself with the first secret, and accepts any secret in
the file from other brokers. To rotate the secret without downtime, finish each step on every broker before you
start the next:

  1. Append the new secret. Give TLS clients the new output of ` + "`troupe cert authority`" + `.
  2. Move the new secret to the first line. Reissue the certificates created by ` + "`troupe cert client`" + `.
  3. Remove the old secret.`,
		Example: `  (umask 077; troupe secret new > cluster.secret)
  troupe secret new >> cluster.secret                # append a new secret for rotation`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			secret, err := remote.NewSecret(rand.Reader)
			if err != nil {
				return err
			}
			if s.Output == "json" {
				return s.JSON(map[string]string{"secret": secret})
			}
			return s.Printf("%s\n", secret)
		},
	}
}
