package security

import (
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/access"
	"troupe/gateway/certfile"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// certSelection holds the arguments that select certificates to revoke or unrevoke.
type certSelection struct{ serials, names []string }

func (f *certSelection) register(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.serials, "serial", nil, "serial number of a certificate, in `HEX` (repeatable)")
	c.Flags().StringArrayVar(&f.names, "name", nil, "select the certificates of the user `NAME` (repeatable)")
}

// parse returns a revocation for each certificate in files and for each flag, and the certificates.
func (f *certSelection) parse(files []string) (all []client.Revocation, certificates []*x509.Certificate, _ error) {
	for _, file := range files {
		found, err := readClientCertificates(file)
		if errors.Is(err, os.ErrNotExist) {
			return nil, nil, terminal.Usagef("%v; for a user name or a serial number, use --name or --serial", err)
		} else if err != nil {
			return nil, nil, terminal.Usagef("%v", err)
		}
		for _, c := range found {
			all = append(all, client.Revocation(access.RevocationOf(c)))
		}
		certificates = append(certificates, found...)
	}
	for _, text := range f.serials {
		serial, err := parseSerial(text)
		if err != nil {
			return nil, nil, terminal.Usagef("invalid value %q for --serial: %v", text, err)
		}
		all = append(all, client.Revocation{Serial: serial})
	}
	for _, name := range f.names {
		if err := catalog.ValidUser(name); err != nil {
			return nil, nil, cli.AsUsageError(err)
		}
		all = append(all, client.Revocation{User: name})
	}
	return all, certificates, nil
}

// parseSerial reads a serial number in hex as openssl, keytool and browsers print it.
func parseSerial(text string) (string, error) {
	digits := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "serial=")
	digits = strings.NewReplacer(":", "", " ", "").Replace(strings.TrimPrefix(digits, "0x"))
	if digits == "" || strings.Trim(digits, "0123456789abcdef") != "" || len(digits) > catalog.MaxSerialDigits {
		return "", fmt.Errorf("must be 1 to %d hex digits, as printed by `openssl x509 -noout -serial`",
			catalog.MaxSerialDigits)
	}
	if len(digits) == 64 {
		return "", errors.New("this looks like a SHA-256 fingerprint; pass the certificate file, or the " +
			"serial number printed by `openssl x509 -noout -serial`")
	}
	serial, _ := new(big.Int).SetString(digits, 16)
	return access.SerialText(serial), nil
}

// readClientCertificates returns the certificates in a PEM or DER file, except those of CAs.
func readClientCertificates(name string) ([]*x509.Certificate, error) {
	file, err := certfile.Read(name)
	if err != nil {
		return nil, err
	}
	// A damaged block would be skipped, and its certificate would silently stay valid.
	if err := certfile.Damage(file); err != nil {
		return nil, err
	}
	all, err := certfile.Certificates(file)
	if err != nil {
		return nil, err
	}
	var leaves []*x509.Certificate
	for _, c := range all {
		if !c.IsCA {
			leaves = append(leaves, c)
		}
	}
	if len(leaves) == 0 {
		return nil, fmt.Errorf("%s has only CA certificates. To stop trusting a CA, remove it from "+
			"--client-authority or rotate the cluster secret. If a client uses this CA certificate as its client "+
			"certificate, revoke it with --serial %s", name, access.SerialText(all[0].SerialNumber))
	}
	return leaves, nil
}
