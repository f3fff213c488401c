package security

import (
	"encoding/pem"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/actors/remote"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/smallfile"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/access"
	"troupe/gateway/charset"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// CertCommand returns `troupe cert`.
func CertCommand(s *cli.Session) *cobra.Command {
	return cli.Group("cert", "Print the CA certificate, and issue and revoke client certificates",
		certAuthorityCommand(s), certClientCommand(s), certRevokeCommand(s), certRevokedCommand(s), certUnrevokeCommand(s))
}

// secretFlag adds --secret-file, the secret from which certificates are derived.
func secretFlag(c *cobra.Command, into *string) {
	c.Flags().StringVar(into, "secret-file", "",
		"cluster secret `FILE`; a broker started without --secret-file generates a secret in DATA_DIR/secret")
}

// readSecrets reads the secrets in the file given by --secret-file.
func readSecrets(name string) ([]remote.Secret, error) {
	if name == "" {
		return nil, terminal.Usagef("--secret-file is required: certificates are derived from the cluster secret; a " +
			"broker started without --secret-file generates a secret in DATA_DIR/secret")
	}
	text, err := smallfile.Read(name)
	if err == nil {
		text, err = charset.Decode(text)
	}
	if err != nil {
		return nil, terminal.Usagef("--secret-file: %v", err)
	}
	secrets, err := remote.ParseSecrets(text)
	if err != nil {
		return nil, terminal.Usagef("--secret-file %s: %s", name, partitions.Reason(err, remote.ErrSecret))
	}
	return secrets, nil
}

// printPEM prints PEM text as is, or as the only field of a JSON object.
func printPEM(s *cli.Session, key string, text []byte) error {
	if s.Output == "json" {
		return s.JSON(map[string]string{key: string(text)})
	}
	_, err := s.Out.Write(text)
	return err
}

func certAuthorityCommand(s *cli.Session) *cobra.Command {
	var secretFile string
	command := &cobra.Command{
		Use:   "authority",
		Short: "Print the CA certificate that clients use to verify brokers",
		Long: `Prints the cluster's CA certificate in PEM format. This CA signs the brokers' TLS certificates,
unless you configure your own. The CA certificate is not secret.

Pass the file to troupe commands with --authority, to Kafka's Java clients as ssl.truststore.location with
ssl.truststore.type=PEM, and to librdkafka as ssl.ca.location.

The output has one CA certificate for each secret in the secret file. When you rotate the secret, give clients all
of these certificates before you move the new secret to the first line.`,
		Example: `  troupe cert authority --secret-file /etc/troupe/secret > authority.pem
  troupe topic list --broker 10.0.0.5:9642 --authority authority.pem --user ann`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			secrets, err := readSecrets(secretFile)
			if err != nil {
				return err
			}
			var text []byte
			for _, secret := range secrets {
				a, err := secret.ClientAuthority()
				if err != nil {
					return err
				}
				text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw})...)
			}
			return printPEM(s, "authority", text)
		},
	}
	secretFlag(command, &secretFile)
	return command
}

func certClientCommand(s *cli.Session) *cobra.Command {
	var secretFile, valid string
	command := &cobra.Command{
		Use:   "client NAME",
		Short: "Issue a client certificate for mTLS",
		Long: `Prints a new client certificate and its private key in PEM format. A client that presents the certificate
is authenticated as user NAME. You must grant ACLs to NAME (see ` + "`troupe acl`" + `), but you do not have to create the user.

Keep the file private: the certificate is valid until it expires, even if the user is deleted.
If the file leaks, revoke the certificate with ` + "`troupe cert revoke`" + `.
The certificate's serial number, which you can use to revoke it, is printed to standard error.

Pass the file to troupe commands with --certificate, to Kafka's Java clients as ssl.keystore.location with
ssl.keystore.type=PEM, and to librdkafka as both ssl.certificate.location and ssl.key.location.`,
		Example: `  (umask 077; troupe cert client billing --secret-file /etc/troupe/secret > billing.pem)
  troupe cert client billing --secret-file /etc/troupe/secret --valid 30d > billing.pem`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, arguments []string) error {
			validity, err := config.ParseDuration(valid)
			if err != nil {
				return terminal.Usagef("invalid value %q for --valid: %v", valid, err)
			}
			if err := catalog.ValidUser(arguments[0]); err != nil {
				return terminal.Usagef("%s", partitions.Reason(err, catalog.ErrInvalidUser))
			}
			secrets, err := readSecrets(secretFile)
			if err != nil {
				return err
			}
			a, err := secrets[0].ClientAuthority()
			if err != nil {
				return err
			}
			now := time.Now()
			cert, err := a.MintClient(arguments[0], now.Add(-access.Backdating), now.Add(validity))
			if err != nil {
				return err
			}
			text, err := remote.EncodePEM(cert)
			if err != nil {
				return err
			}
			issued := access.RevocationOf(cert.Leaf)
			serial, expires := issued.Serial, display.TimeText(issued.Expires)
			if s.Output == "json" {
				return s.JSON(map[string]string{
					"certificate": string(text), "user": arguments[0], "serial": serial, "expires": expires,
				})
			}
			if _, err := s.Out.Write(text); err != nil {
				return err
			}
			fmt.Fprintf(s.Problems, "issued a certificate for user %s, valid until %s\n"+
				"to revoke it: %s\n", arguments[0], expires, s.Command("cert", "revoke", "--serial", serial))
			return nil
		},
	}
	secretFlag(command, &secretFile)
	command.Flags().StringVar(&valid, "valid", "365d", "validity period of the certificate")
	return command
}
