package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// franzLogin returns the options for TLS and OAUTHBEARER from a file with librdkafka's properties.
// The library has no token client of its own, so applications use golang.org/x/oauth2.
func franzLogin(file string) []kgo.Opt {
	properties := map[string]string{}
	for line := range strings.Lines(string(must(os.ReadFile(file)))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = value
	}
	credentials := clientcredentials.Config{
		ClientID:     properties["sasl.oauthbearer.client.id"],
		ClientSecret: properties["sasl.oauthbearer.client.secret"],
		TokenURL:     properties["sasl.oauthbearer.token.endpoint.url"],
	}
	https := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(properties["https.ca.location"])}}
	tokens := credentials.TokenSource(context.WithValue(context.Background(), oauth2.HTTPClient, https))
	return []kgo.Opt{
		kgo.DialTLSConfig(trusting(properties["ssl.ca.location"])),
		kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
			token, err := tokens.Token()
			if err != nil {
				return oauth.Auth{}, err
			}
			return oauth.Auth{Token: token.AccessToken}, nil
		})),
	}
}

func trusting(authorityFile string) *tls.Config {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(must(os.ReadFile(authorityFile))) {
		log.Fatalf("%s holds no certificate", authorityFile)
	}
	return &tls.Config{RootCAs: roots}
}
