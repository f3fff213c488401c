package clientconfig

import (
	"bytes"
	"crypto/sha1"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"troupe/gateway/certfile"
)

// Stores are identified by their content. Java also ignores ssl.keystore.type between JKS and PKCS12.

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")) }

// isPKCS12 reports whether data starts with SEQUENCE { INTEGER 3, SEQUENCE {.
func isPKCS12(data []byte) bool {
	return len(data) > 10 && data[0] == 0x30 && bytes.Contains(data[:10], []byte("\x02\x01\x03\x30"))
}

func appendPEM(text []byte, label string, der []byte) []byte {
	return append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})...)
}

// openTruststore converts a JKS or PKCS#12 truststore to PEM. It returns other files unchanged.
func openTruststore(f certfile.File, password string) (certfile.File, error) {
	var text []byte
	switch {
	case isJKS(f.Data):
		store, err := loadJKS(f, password, "ssl.truststore.password")
		if err != nil {
			return f, err
		}
		for _, alias := range store.Aliases() {
			if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
				text = appendPEM(text, "CERTIFICATE", entry.Certificate.Content)
			} else if chain, _ := store.GetPrivateKeyEntryCertificateChain(alias); len(chain) > 0 {
				text = appendPEM(text, "CERTIFICATE", chain[0].Content)
			}
		}
	case isPKCS12(f.Data):
		certificates, err := pkcs12.DecodeTrustStore(f.Data, password)
		if err != nil { // one file may be both the keystore and the truststore
			_, leaf, others, chainErr := pkcs12.DecodeChain(f.Data, password)
			if chainErr != nil {
				_, conversion := certfile.Authorities(f)
				return f, pkcs12Error(f, err, conversion, "ssl.truststore.password")
			}
			certificates = append(others, leaf)
		}
		text = certfile.EncodeAuthorities(certificates)
	default:
		return f, nil
	}
	if len(text) == 0 {
		return f, fmt.Errorf("%v contains no certificates", f)
	}
	return certfile.File{Data: text, Label: f.String()}, nil
}

// openKeystore converts a JKS or PKCS#12 keystore, or PEM with an encrypted key, to plain PEM. It
// returns other files unchanged.
func openKeystore(f certfile.File, storePassword, keyPassword string) (certfile.File, error) {
	switch {
	case isJKS(f.Data):
		return openJKS(f, storePassword, keyPassword)
	case !isPKCS12(f.Data):
		return decryptPEM(f, keyPassword)
	}
	key, leaf, others, err := pkcs12.DecodeChain(f.Data, storePassword)
	var der []byte
	if err == nil {
		der, err = x509.MarshalPKCS8PrivateKey(key)
	}
	if err != nil {
		_, conversion := certfile.KeyPair(f, f)
		return f, pkcs12Error(f, err, conversion, "ssl.keystore.password")
	}
	text := certfile.EncodeAuthorities(append([]*x509.Certificate{leaf}, others...))
	return certfile.File{Data: appendPEM(text, "PRIVATE KEY", der), Label: f.String()}, nil
}

// pkcs12Error explains a store that cannot be decoded. conversion has the command that converts it.
func pkcs12Error(f certfile.File, cause, conversion error, setting string) error {
	switch {
	case errors.Is(cause, pkcs12.ErrIncorrectPassword):
		return fmt.Errorf("cannot open %v: %s is missing or wrong", f, setting)
	case strings.Contains(cause.Error(), "private key missing"):
		return fmt.Errorf("%v contains no private key; is it a truststore?", f)
	}
	return fmt.Errorf("%w; %w", cause, conversion)
}

// loadJKS reads a store. Like Java, it skips the integrity check if there is no password.
func loadJKS(f certfile.File, password, setting string) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases())
	data := f.Data
	if password == "" {
		data = withEmptyPassword(data)
	}
	err := store.Load(bytes.NewReader(data), latin1(password))
	switch {
	case err == nil:
		return store, nil
	case password == "" || !strings.Contains(err.Error(), "invalid digest"):
		return store, fmt.Errorf("%v is a damaged JKS file (%w); get a new copy", f, err)
	case strings.ContainsFunc(password, func(r rune) bool { return r > 0xff }):
		_, conversion := certfile.KeyPair(f, f)
		return store, fmt.Errorf("JKS passwords must be in ISO 8859-1; %w", conversion)
	}
	return store, fmt.Errorf("cannot open %v: %s is wrong, or the file is damaged", f, setting)
}

// withEmptyPassword replaces the digest at the end of a JKS file, because the library always checks it. The digest
// covers the password, a phrase that the format fixes, and the rest of the file.
func withEmptyPassword(data []byte) []byte {
	body := data[:max(len(data)-sha1.Size, 0)]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), body))
	return slices.Concat(body, digest[:])
}

// latin1 encodes a password for the JKS library, which takes each byte as one character.
func latin1(password string) (encoded []byte) {
	for _, r := range password {
		encoded = append(encoded, byte(r))
	}
	return encoded
}

func openJKS(f certfile.File, storePassword, keyPassword string) (certfile.File, error) {
	store, err := loadJKS(f, storePassword, "ssl.keystore.password")
	if err != nil {
		return f, err
	}
	var aliases []string
	for _, alias := range store.Aliases() {
		if store.IsPrivateKeyEntry(alias) {
			aliases = append(aliases, alias)
		}
	}
	if len(aliases) == 0 {
		return f, fmt.Errorf("%v contains no private key; is it a truststore?", f)
	} else if len(aliases) > 1 {
		return f, fmt.Errorf("%v contains several private keys, with the aliases %q; extract one with `keytool "+
			"-importkeystore -srckeystore FILE -srcalias ALIAS -destkeystore client.p12`, and use client.p12 instead",
			f, aliases)
	}
	entry, err := store.GetPrivateKeyEntry(aliases[0], latin1(keyPassword))
	if err != nil {
		return f, wrongKeyPassword(f)
	}
	text := appendPEM(nil, "PRIVATE KEY", entry.PrivateKey)
	for _, certificate := range entry.CertificateChain {
		text = appendPEM(text, "CERTIFICATE", certificate.Content)
	}
	return certfile.File{Data: text, Label: f.String()}, nil
}

func wrongKeyPassword(f certfile.File) error {
	return fmt.Errorf("cannot decrypt the private key in %v: ssl.key.password is missing or wrong", f)
}
