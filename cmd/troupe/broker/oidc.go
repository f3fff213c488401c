package broker

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/certfile"
	"troupe/gateway/client"
	"troupe/gateway/tools/oidc"
)

// providerKeysName is the file in the data directory with the provider's last public keys. It is safe
// to delete.
const providerKeysName = "oidc-keys"

// keysFile is the path of that file. It implements oidc.Storage.
type keysFile string

// Load implements oidc.Storage.
func (f keysFile) Load() ([]byte, error) {
	text, err := os.ReadFile(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// Save implements oidc.Storage. A crash leaves the old or the new content.
func (f keysFile) Save(text []byte) error {
	err := replaceFile(string(f), text, 0o600)
	if err != nil {
		_ = os.Remove(string(f)) // it may not exist
	}
	return err
}

// openProvider prepares the fetching of the OpenID provider's keys. Housekeeping starts the fetches,
// so that the broker starts while the provider is down.
func (b *service) openProvider() (*oidc.Provider, error) {
	if err := b.checkClientSecret(); err != nil {
		return nil, err
	}
	options := oidc.Options{Log: b.log, Storage: keysFile(filepath.Join(b.config.Data.Directory, providerKeysName))}
	var err error
	if options.Keys, err = keyLocation(b.config.OIDC); err != nil {
		return nil, terminal.Usagef("%v", err)
	}
	if path := b.config.OIDC.CAFile; path != "" {
		file, err := certfile.Read(path)
		var authorities []*x509.Certificate
		if err == nil {
			authorities, err = certfile.Authorities(file)
		}
		if err != nil {
			return nil, terminal.Usagef("oidc.ca_file: %v", err)
		}
		b.watchAuthorities("oidc_ca", "the OpenID provider", file)
		options.RootCAs = x509.NewCertPool()
		for _, authority := range authorities {
			options.RootCAs.AddCert(authority)
		}
	}
	return oidc.NewProvider(options), nil
}

// keyLocation returns where to fetch keys. It reports an unusable token file at startup.
func keyLocation(c config.OIDC) (oidc.KeyLocation, error) {
	at := oidc.KeyLocation{URL: c.KeysURL, NeedsEndpoints: c.Console.ClientID != ""}
	if c.KeysTokenFile != "" {
		at.Token = client.TokenFile(c.KeysTokenFile)
		if _, err := at.Token(context.Background()); err != nil {
			return at, fmt.Errorf("oidc.keys_token_file: %w", err)
		}
	}
	return at, at.Validate()
}
