package certfile

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func replacer(from, to string) func(string) string {
	return func(s string) string { return strings.ReplaceAll(s, from, to) }
}

// encodings are the forms in which editors, shells and configuration systems store PEM.
var encodings = map[string]func(string) string{
	"plain":             func(s string) string { return s },
	"byte-order mark":   func(s string) string { return "\ufeff" + s },
	"UTF-16LE":          func(s string) string { return toUTF16("\ufeff"+replacer("\n", "\r\n")(s), binary.LittleEndian) },
	"UTF-16BE":          func(s string) string { return toUTF16("\ufeff"+s, binary.BigEndian) },
	"UTF-16, no mark":   func(s string) string { return toUTF16(s, binary.LittleEndian) },
	"CRLF":              replacer("\n", "\r\n"),
	"CR":                replacer("\n", "\r"),
	"one line":          replacer("\n", " "),
	"escaped newlines":  func(s string) string { return `"` + replacer("\n", `\n`)(s) + `"` },
	"indented":          func(s string) string { return "  " + replacer("\n", "\n  ")(s) },
	"no final newline":  strings.TrimSpace,
	"text before":       func(s string) string { return "0: Certificate\nBag Attributes\n  friendlyName: Zoë\n" + s },
	"Latin-1 text":      func(s string) string { return "subject=Zo\xeb\n" + s },
	"header in a block": replacer("-----\nM", "-----\nComment: ours\n\nM"),
}

func checkPair(t *testing.T, name, chain, key string, want ...*identity) {
	t.Helper()
	pair, err := KeyPair(file("chain", chain), file("key", key))
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	if !slices.EqualFunc(pair.Certificate, want, func(der []byte, i *identity) bool { return bytes.Equal(der, i.Raw) }) {
		t.Errorf("%s: wrong chain of %d certificates", name, len(pair.Certificate))
	}
	if !pair.Leaf.Equal(want[0].Certificate) ||
		!bytes.Equal(must(x509.MarshalPKCS8PrivateKey(pair.PrivateKey)), want[0].keyDER()) {
		t.Errorf("%s: wrong leaf or key", name)
	}
}

// Each part is encoded separately, as if the files had been joined with cat.
func TestEncodings(t *testing.T) {
	for name, encode := range encodings {
		chain := encode(leaf.pem()) + encode(intermediate.pem())
		checkPair(t, name, chain, encode(leaf.keyPEM()), leaf, intermediate)
		got, err := Authorities(file("ca", chain))
		if err != nil || string(EncodeAuthorities(got)) != leaf.pem()+intermediate.pem() {
			t.Errorf("%s: got %d CAs, error %v", name, len(got), err)
		}
		if err := Damage(file("ca", chain)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLayouts(t *testing.T) {
	l, i, r, key := leaf.pem(), intermediate.pem(), root.pem(), leaf.keyPEM()
	for _, chain := range []string{l + i + r, l + r + i, i + l + r, i + r + l, r + l + i, r + i + l, l + l + i + r + i} {
		checkPair(t, "order", chain, key, leaf, intermediate, root)
	}
	checkPair(t, "unrelated certificate", stranger.pem()+l+i, key, leaf, intermediate, stranger)
	checkPair(t, "one file", key+l, key+l, leaf)
	checkPair(t, "one file, key last", l+i+key, l+i+key, leaf, intermediate)
	checkPair(t, "swapped", key, l+i, leaf, intermediate)
	checkPair(t, "two keys", l, stranger.keyPEM()+key, leaf)
	checkPair(t, "DER", string(leaf.Raw)+string(intermediate.Raw)+"\n", string(leaf.keyDER()), leaf, intermediate)
	sec1 := must(x509.MarshalECPrivateKey(leaf.key.(*ecdsa.PrivateKey)))
	checkPair(t, "SEC 1", l, block("EC PARAMETERS", []byte{6, 0})+block("EC PRIVATE KEY", sec1), leaf)
	checkPair(t, "SEC 1 DER", l, string(sec1), leaf)
	rsaKey := must(rsa.GenerateKey(rand.Reader, 1024))
	withRSA := issue("rsa", root, rsaKey)
	checkPair(t, "PKCS#1", withRSA.pem(), block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey)), withRSA)
	withEd25519 := issue("ed25519", root, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	checkPair(t, "Ed25519", withEd25519.pem(), withEd25519.keyPEM(), withEd25519)
	renewed := issue("leaf", intermediate, leaf.key)
	checkPair(t, "two certificates for the key", renewed.pem()+l, key, renewed, leaf)
}

func TestKeyPairErrors(t *testing.T) {
	l, key := leaf.pem(), leaf.keyPEM()
	encrypted := block("ENCRYPTED PRIVATE KEY", sampleEncrypted)
	crl := must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1)}, root.Certificate,
		root.key))
	const decrypt = "k contains an encrypted private key; decrypt it with `openssl pkey -in k -out k.pem`"
	for name, c := range map[string]struct{ chain, key, want string }{
		"empty":            {"\n", key, "c is empty"},
		"text":             {"hello, world\n", key, "c contains no certificate in PEM or DER format"},
		"truncated DER":    {string(leaf.Raw[:200]), key, "c contains no certificate in PEM or DER format"},
		"truncated key":    {l, key[:100], "k contains a damaged PRIVATE KEY block: its END line is missing"},
		"truncated leaf":   {l[:200] + "\n" + root.pem(), key, "c contains a damaged CERTIFICATE block"},
		"bad base64":       {strings.Replace(l, "\nM", "\n?", 1), key, "not valid base64"},
		"bad certificate":  {block("CERTIFICATE", leaf.Raw[:200]), key, "certificate 1 in c is damaged"},
		"bad key":          {l, block("PRIVATE KEY", leaf.keyDER()[:80]), "k contains a private key that is damaged"},
		"mismatch":         {l, stranger.keyPEM(), `key in k does not match the certificate "CN=leaf" in c`},
		"key of the CA":    {l + intermediate.pem(), intermediate.keyPEM(), `key of the CA "CN=intermediate"`},
		"no key":           {l, root.pem(), "k contains a certificate, but no private key"},
		"no key, one file": {l, l, "`(umask 077; { cat k && openssl pkey -in KEY_FILE; } > k.pem)`"},
		"no certificate":   {key, key, "c contains a private key, but no certificate"},
		"PKCS#8 encrypted": {l, encrypted, decrypt},
		"legacy encrypted": {l, leaf.legacyEncryptedKey(), decrypt},
		"DER encrypted":    {l, string(sampleEncrypted), "`openssl pkey -inform DER -in k -out k.pem`"},
		"swapped":          {encrypted, l, "`openssl pkey -in c -out c.pem`"},
		"encrypted inside": {l + encrypted, l + encrypted, "{ openssl pkey -in k && sed -n"},
		"PKCS#12":          {string(samplePKCS12), key, "`openssl pkcs12 -in c -nodes -out c.pem`"},
		"PKCS#12 as key":   {l, string(samplePKCS12RC2), "`openssl pkcs12 -in k -nodes -legacy -out k.pem`"},
		"JKS":              {jksMagic + "\x00\x00\x00\x02", key, "-srcstoretype JKS -srckeystore c "},
		"JCEKS":            {jceksMagic + "\x00\x00\x00\x02", key, "-srcstoretype JCEKS -srckeystore c "},
		"PKCS#7":           {block("PKCS7", samplePKCS7), key, "`openssl pkcs7 -in c -print_certs -out c.pem`"},
		"PKCS#7, Windows":  {block("CERTIFICATE", samplePKCS7), key, "`openssl pkcs7 -in c -print_certs"},
		"PKCS#7 DER":       {string(samplePKCS7), key, "`openssl pkcs7 -inform DER -in c -print_certs"},
		"OpenSSH":          {l, block("OPENSSH PRIVATE KEY", []byte("ssh-rsa")), "ssh-keygen -p -N '' -m PKCS8 -f k.pem`"},
		"OpenSSH Ed25519":  {l, block("OPENSSH PRIVATE KEY", []byte("ssh-ed25519")), "OpenSSH key, which TLS cannot use"},
		"OpenSSH public":   {l, "ssh-rsa AAAA ann@example\n", "k contains a public key, but no private key"},
		"public key":       {l, string(leaf.RawSubjectPublicKeyInfo), "k contains a public key"},
		"CSR":              {block("CERTIFICATE REQUEST", leaf.csr()), key, "c is a certificate signing request"},
		"CSR DER":          {string(leaf.csr()), key, "`openssl x509 -req -inform DER -in c "},
		"CRL":              {string(crl), key, "c contains a certificate revocation list"},
		"base64":           {l, base64.StdEncoding.EncodeToString([]byte(key)), "base64 -d < k > k.pem"},
	} {
		_, err := KeyPair(file("c", c.chain), file("k", c.key))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		} else if strings.Contains(err.Error(), strings.Split(key, "\n")[1][:20]) {
			t.Errorf("%s: the error contains the key: %v", name, err)
		}
	}
}

func TestAuthorityErrors(t *testing.T) {
	for data, want := range map[string]string{
		"":                                     "ca is empty; it must contain a CA certificate",
		root.keyPEM():                          "ca contains a private key, but no CA certificate",
		"#" + root.pem():                       "ca contains no CA certificate",
		block("TRUSTED CERTIFICATE", root.Raw): "`openssl storeutl -certs -out ca.pem ca`",
		string(samplePKCS12):                   "`openssl pkcs12 -in ca -nokeys -out ca.pem`",
		jksMagic:                               "`keytool -list -rfc -storetype JKS -keystore ca > ca.pem`",
	} {
		if got, err := Authorities(file("ca", data)); len(got) > 0 || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %d CAs and %v, want %q", len(got), err, want)
		}
	}
}

func TestPartlyUsableBundle(t *testing.T) {
	bundle := file("ca", "# "+stranger.pem()+root.keyPEM()+intermediate.pem()[:200]+"\n"+root.pem())
	if got, err := Authorities(bundle); err != nil || string(EncodeAuthorities(got)) != root.pem() {
		t.Errorf("got %d CAs and %v, want only the root", len(got), err)
	}
	if err := Damage(bundle); err == nil {
		t.Error("the truncated block is not reported")
	}
	got, err := Authorities(file("ca", root.pem()+block("CERTIFICATE", []byte("junk"))))
	if len(got) != 1 || err == nil || !strings.Contains(err.Error(), "certificate 2 in ca") {
		t.Errorf("got %d CAs and %v, want the root and an error", len(got), err)
	}
}

func TestCommandsQuotePaths(t *testing.T) {
	for path, want := range map[string]string{
		"/etc/key.pem": "-in /etc/key.pem -out /etc/key-converted.pem`",
		"ann's $key":   `-in 'ann'\''s $key' -out 'ann'\''s $key.pem'`,
		"-key":         "-in ./-key -out ./-key.pem`",
		"":             "-in FILE -out FILE.pem`",
	} {
		_, err := KeyPair(file("c", leaf.pem()), file(path, leaf.legacyEncryptedKey()))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestCheckValidity(t *testing.T) {
	for now, valid := range map[time.Time]bool{issuedAt.Add(-time.Second): false, issuedAt: true, leaf.NotAfter: false} {
		err := CheckValidity("c", now, leaf.Certificate)
		if (err == nil) != valid || !valid && !strings.Contains(err.Error(), "to 2027-01-01T00:00:00Z") {
			t.Errorf("at %v: %v", now, err)
		}
	}
	if err := CheckValidity("c", issuedAt, new(x509.Certificate), root.Certificate); err != nil {
		t.Errorf("a bundle with one valid certificate: %v", err)
	}
}

func TestReadLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, make([]byte, MaxBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
		t.Errorf("got %v", err)
	}
}

// FuzzKeyPair checks that no input panics, and that a pair that crypto/tls loads has the same leaf
// here.
func FuzzKeyPair(f *testing.F) {
	for _, encode := range encodings {
		f.Add([]byte(encode(leaf.keyPEM() + leaf.pem() + intermediate.pem())))
	}
	for _, seed := range [][]byte{leaf.Raw, leaf.keyDER(), leaf.csr(), samplePKCS7, samplePKCS12, sampleEncrypted} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		in := File{Data: data}
		_, _ = Authorities(in)
		_ = Damage(in)
		if pair, err := KeyPair(in, in); err == nil && !bytes.Equal(pair.Certificate[0], pair.Leaf.Raw) {
			t.Error("the chain does not start with the leaf")
		}
		want, err := tls.X509KeyPair(data, data)
		if err != nil {
			return
		}
		if got, err := KeyPair(in, in); err != nil || !got.Leaf.Equal(want.Leaf) {
			t.Errorf("crypto/tls loads this pair, but got %v", err)
		}
	})
}
