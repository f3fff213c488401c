package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
)

// oidcAudience is the audience of the provider's access tokens.
const oidcAudience = "troupe"

// prepareOIDC returns brokers that share a secret, trust the provider's certificate, and log all
// that they can.
func prepareOIDC(o options) (system, error) {
	sys, err := newSecretSystem(o)
	sys.Flags = append(sys.Flags, "--log-level", "debug", "--set", "oidc.ca_file="+o.keyFile("provider.crt"))
	return sys, errors.Join(err, writeProviderCertificate(o.keyDir()))
}

// requireTokens makes the cluster trust an issuer, and gives access to the group "streaming". The
// runner's own clients get a password, so that they do not depend on the provider. It returns the
// TLS configuration for the brokers.
func (t *trial) requireTokens(ctx context.Context, issuer string) (*tls.Config, error) {
	return t.requireLogin(ctx,
		[]string{"cluster", "settings", "--set", "oidc.issuer=" + issuer, "--set", "oidc.audience=" + oidcAudience,
			"--set", "oidc.groups_claim=groups"},
		[]string{"acl", "allow", "Group:streaming", "read,write", "topic:*", "group:*"})
}

// writeLogin writes a client's properties, as OIDC.md gives them, and returns the file's name.
func (t *trial) writeLogin(c client, tokenURL string) (string, error) {
	properties := map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": tokenURL,
	}
	if c.library == "Java" {
		const oauth = "org.apache.kafka.common.security.oauthbearer."
		properties["ssl.truststore.type"] = "PEM"
		properties["ssl.truststore.location"] = t.keyFile("authority.pem")
		properties["sasl.login.callback.handler.class"] = oauth + "OAuthBearerLoginCallbackHandler"
		properties["sasl.oauthbearer.client.credentials.client.id"] = c.name
		properties["sasl.oauthbearer.client.credentials.client.secret"] = c.name + "-secret"
		properties["sasl.jaas.config"] = fmt.Sprintf(`%sOAuthBearerLoginModule required ssl.truststore.type="PEM" `+
			`ssl.truststore.location=%q;`, oauth, t.keyFile("provider.crt"))
	} else {
		properties["ssl.ca.location"] = t.keyFile("authority.pem")
		properties["https.ca.location"] = t.keyFile("provider.crt")
		properties["sasl.oauthbearer.method"] = "oidc"
		properties["sasl.oauthbearer.client.id"] = c.name
		properties["sasl.oauthbearer.client.secret"] = c.name + "-secret"
	}
	file := t.file(c.name + ".properties")
	return file, writeProperties(file, properties)
}

// brokerLog returns what a broker has logged so far.
func (t *trial) brokerLog(i int) string {
	text, _ := os.ReadFile(t.file(fmt.Sprintf("broker-%d.log", i))) // Callers report the lines that they miss.
	return string(text)
}
