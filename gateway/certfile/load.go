package certfile

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"
)

// KeyPair loads a certificate chain and its private key. Both may be in the same file, the two
// files may be swapped, and the chain may be in any order. The result starts with the key's
// certificate, followed by its issuers. KeyPair does not check expiry; see [CheckValidity].
func KeyPair(chain, key File) (tls.Certificate, error) {
	inChain, inKey := scan(chain.Data), scan(key.Data)
	has := func(items []item, k kind) bool { return len(filter(items, k)) > 0 }
	if !has(inChain, certificate) && has(inKey, certificate) && !has(inKey, privateKey) &&
		(has(inChain, privateKey) || has(inChain, encryptedKey)) {
		chain, key, inChain, inKey = key, chain, inKey, inChain
	}
	if !has(inChain, certificate) {
		return tls.Certificate{}, explain(chain, inChain, wantCertificate)
	}
	if !has(inKey, privateKey) {
		want := wantKey
		if bytes.Equal(chain.Data, key.Data) {
			want = wantKeyBesideCertificate
		}
		return tls.Certificate{}, explain(key, inKey, want)
	}
	certificates, unparsed, parseErr := parseCertificates(chain, inChain)
	var keys []crypto.Signer
	for _, it := range filter(inKey, privateKey) {
		if signer, err := parseKey(it.data); err == nil {
			keys = append(keys, signer)
		}
	}
	if len(keys) == 0 {
		return tls.Certificate{}, fmt.Errorf("%v contains %w", key, errKey)
	}
	leaf, signer := findLeaf(certificates, keys)
	if leaf == nil {
		return tls.Certificate{}, cmp.Or(parseErr, Damage(chain), mismatch(chain, key, certificates))
	}
	// A server must not present its CA's certificate just because it was given the CA's key.
	if i := slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return issued(leaf, c) }); i >= 0 &&
		leaf != certificates[0] {
		return tls.Certificate{}, fmt.Errorf("%v contains the private key of the CA %q; use the private key of the "+
			"certificate %q instead", key, leaf.Subject, certificates[i].Subject)
	}
	raw := append(order(leaf, certificates), unparsed...)
	return tls.Certificate{Certificate: raw, PrivateKey: signer, Leaf: leaf}, nil
}

// parseCertificates parses the certificates among items. It also returns those that crypto/x509
// rejects, which other TLS libraries may accept in a chain, and the error of the first of them.
func parseCertificates(f File, items []item) (parsed []*x509.Certificate, unparsed [][]byte, first error) {
	for i, it := range filter(items, certificate) {
		c, err := x509.ParseCertificate(it.data)
		if err == nil {
			parsed = append(parsed, c)
			continue
		}
		unparsed = append(unparsed, it.data)
		if first == nil {
			first = fmt.Errorf("certificate %d in %v is damaged or unsupported (%w); get a new copy", i+1, f, err)
		}
	}
	return parsed, unparsed, first
}

// findLeaf returns the first certificate that matches one of the keys, and that key.
func findLeaf(certificates []*x509.Certificate, keys []crypto.Signer) (*x509.Certificate, crypto.Signer) {
	for _, c := range certificates {
		for _, key := range keys {
			if public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool }); ok && public.Equal(c.PublicKey) {
				return c, key
			}
		}
	}
	return nil, nil
}

// issued reports whether child is another certificate that names parent as its issuer. It does not
// verify the signature; the peer does that.
func issued(parent, child *x509.Certificate) bool {
	return !bytes.Equal(child.RawSubjectPublicKeyInfo, parent.RawSubjectPublicKeyInfo) &&
		bytes.Equal(child.RawIssuer, parent.RawSubject) &&
		(child.AuthorityKeyId == nil || parent.SubjectKeyId == nil ||
			bytes.Equal(child.AuthorityKeyId, parent.SubjectKeyId))
}

// order returns leaf, its issuers in order, and then the remaining certificates, which may be
// cross-signed alternatives that some peers need.
func order(leaf *x509.Certificate, all []*x509.Certificate) (chain [][]byte) {
	rest := slices.Clone(all)
	for next := leaf; next != nil; {
		child := next
		chain = append(chain, child.Raw)
		rest, next = slices.DeleteFunc(rest, child.Equal), nil
		if i := slices.IndexFunc(rest, func(c *x509.Certificate) bool { return issued(c, child) }); i >= 0 {
			next = rest[i]
		}
	}
	for _, c := range rest {
		chain = append(chain, c.Raw)
	}
	return chain
}

// Authorities loads CA certificates. If only some of them can be parsed, it returns those and an
// error. It ignores private keys and damaged PEM blocks beside a certificate; see [Damage].
func Authorities(f File) ([]*x509.Certificate, error) { return loadAll(f, wantAuthority) }

// Certificates is [Authorities] for a file of any certificates.
func Certificates(f File) ([]*x509.Certificate, error) { return loadAll(f, wantCertificate) }

func loadAll(f File, w want) ([]*x509.Certificate, error) {
	items := scan(f.Data)
	if len(filter(items, certificate)) == 0 {
		return nil, explain(f, items, w)
	}
	parsed, _, err := parseCertificates(f, items)
	return parsed, err
}

// Damage returns an error for the first PEM block of f that cannot be decoded. Like OpenSSL and
// crypto/tls, [KeyPair] and [Authorities] skip such a block if the rest of the file is usable, so
// callers should report it as a warning.
func Damage(f File) error {
	if found := filter(scanPEM(f.Data), damaged); len(found) > 0 {
		return damagedBlock(f, found[0])
	}
	return nil
}

// CheckValidity returns an error if none of the certificates, which are from the named file, is
// valid at the given time.
func CheckValidity(name string, now time.Time, certificates ...*x509.Certificate) error {
	valid := func(c *x509.Certificate) bool { return !now.Before(c.NotBefore) && now.Before(c.NotAfter) }
	if len(certificates) == 0 || slices.ContainsFunc(certificates, valid) {
		return nil
	}
	c := certificates[0]
	return fmt.Errorf("the certificate %q in %s is expired or not yet valid (valid from %s to %s)", c.Subject, name,
		c.NotBefore.UTC().Format(time.RFC3339), c.NotAfter.UTC().Format(time.RFC3339))
}

// EncodeAuthorities returns the certificates as plain PEM.
func EncodeAuthorities(certificates []*x509.Certificate) (text []byte) {
	for _, c := range certificates {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}
