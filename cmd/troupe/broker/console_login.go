package broker

import (
	"fmt"
	"io"
	"os"
	"strings"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/charset"
	"troupe/gateway/console"
)

// maxClientSecretBytes guards against a path that names the wrong file.
const maxClientSecretBytes = 4096

// consoleSSO returns the options for the console's login through the OpenID provider.
func (b *service) consoleSSO() console.SSO {
	c := b.config.OIDC.Console
	sso := console.SSO{Provider: b.clients.provider, ClientID: c.ClientID, Scopes: c.ScopeList(), URL: c.URL}
	if c.ClientSecretFile != "" {
		sso.ClientSecret = func() (string, error) { return readClientSecret(c.ClientSecretFile) }
	}
	return sso
}

// checkClientSecret reports an unusable file at startup instead of at the first login.
func (b *service) checkClientSecret() error {
	if path := b.config.OIDC.Console.ClientSecretFile; path != "" {
		if _, err := readClientSecret(path); err != nil {
			return terminal.Usagef("oidc.console_client_secret_file: %v", err)
		}
	}
	return nil
}

func readClientSecret(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxClientSecretBytes+1))
	if err != nil {
		return "", err
	}
	plain, err := charset.Decode(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	secret := strings.TrimSpace(string(plain))
	if secret == "" || len(text) > maxClientSecretBytes || strings.ContainsAny(secret, "\r\n\x00") {
		return "", fmt.Errorf("%s must hold only the secret, as one line of at most %d bytes", path, maxClientSecretBytes)
	}
	return secret, nil
}
