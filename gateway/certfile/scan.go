package certfile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"
)

// kind is the format of an item.
type kind int

const (
	unknown kind = iota
	certificate
	privateKey
	encryptedKey
	openSSHKey
	publicKey
	signingRequest
	revocationList
	trustedCertificate // OpenSSL's certificate with trust settings, which may also forbid uses
	pkcs7
	pkcs12
	javaKeystore
	base64Text // PEM or DER that was encoded with base64 as a whole
	damaged    // a PEM block that cannot be decoded
)

// item is one PEM block, one DER value, or a whole file in another format.
type item struct {
	kind kind
	// label is the type of the PEM block. It is empty for all other items.
	label string
	data  []byte
	// err is the reason why an item is damaged.
	err error
}

// scan splits a file into its items.
func scan(data []byte) []item {
	if bytes.HasPrefix(data, []byte(jksMagic)) || bytes.HasPrefix(data, []byte(jceksMagic)) {
		return []item{{kind: javaKeystore, data: data}}
	}
	if items := scanStandard(data); len(items) > 0 {
		return items
	}
	if bytes.HasPrefix(data, []byte("ssh-")) || bytes.HasPrefix(data, []byte("ecdsa-sha2-")) {
		return []item{{kind: publicKey}}
	}
	if decoded, err := decodeBase64(string(data)); err == nil && len(scanStandard(decoded)) > 0 {
		return []item{{kind: base64Text}}
	}
	return nil
}

func scanStandard(data []byte) []item {
	if items := scanPEM(data); len(items) > 0 {
		return items
	}
	return scanDER(data)
}

// toASCII turns PEM in UTF-16 or UTF-32 into ASCII by dropping the zero bytes, which also works for
// concatenated files in different encodings. It also restores line breaks that were escaped for
// JSON or an environment variable.
var toASCII = strings.NewReplacer("\x00", "", "\r\n", "\n", "\r", "\n", `\r`, "", `\n`, "\n")

var pemBoundary = regexp.MustCompile(`-----(BEGIN|END) ([A-Z0-9 #]{1,40})-----`)

// scanPEM returns the PEM blocks of a file. Unlike encoding/pem, it reports damaged blocks and
// accepts byte-order marks, indentation and missing line breaks.
func scanPEM(data []byte) []item {
	text := toASCII.Replace(string(data))
	var items []item
	open, previous := "", 0 // the label of the unfinished block, and the end of the last boundary
	for _, at := range pemBoundary.FindAllStringSubmatchIndex(text, -1) {
		before, begins, label := text[previous:at[0]], text[at[2]:at[3]] == "BEGIN", text[at[4]:at[5]]
		switch {
		case open == label && !begins:
			items = append(items, decodeBlock(label, before))
		case open != "":
			items = append(items, item{kind: damaged, label: open, err: errNoEnd})
		}
		open, previous = "", at[1]
		if begins && !commentedOut(before) {
			open = label
		}
	}
	if open != "" {
		items = append(items, item{kind: damaged, label: open, err: errNoEnd})
	}
	return items
}

var (
	errNoEnd  = errors.New("its END line is missing")
	errBase64 = errors.New("its content is not valid base64")
)

// commentedOut reports whether the last line of the text before a BEGIN boundary contains visible
// ASCII characters other than quotes.
func commentedOut(before string) bool {
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return strings.ContainsFunc(line, func(r rune) bool { return r > ' ' && r <= '~' && r != '"' && r != '\'' })
}

var kindByLabel = map[string]kind{
	"CERTIFICATE": certificate, "TRUSTED CERTIFICATE": trustedCertificate, "X509 CERTIFICATE": trustedCertificate,
	"CERTIFICATE REQUEST": signingRequest, "NEW CERTIFICATE REQUEST": signingRequest, "X509 CRL": revocationList,
	"ENCRYPTED PRIVATE KEY": encryptedKey, "OPENSSH PRIVATE KEY": openSSHKey,
	"PUBLIC KEY": publicKey, "RSA PUBLIC KEY": publicKey, "PKCS7": pkcs7,
}

// decodeBlock decodes the text between the boundaries of a PEM block.
func decodeBlock(label, body string) item {
	it := item{kind: kindByLabel[label], label: label}
	if it.kind == unknown && strings.HasSuffix(label, "PRIVATE KEY") {
		it.kind = privateKey
	}
	if it.kind == privateKey && strings.Contains(body, "4,ENCRYPTED") { // the Proc-Type header of RFC 1421
		return item{kind: encryptedKey, label: label}
	}
	if colon := strings.LastIndexByte(body, ':'); colon >= 0 { // skip the headers
		_, body, _ = strings.Cut(body[colon:], "\n")
	}
	var err error
	if it.data, err = decodeBase64(body); err != nil {
		return item{kind: damaged, label: label, err: errBase64}
	}
	if it.kind == certificate && containerKind(it.data) == pkcs7 { // as Windows CAs label it
		it.kind = pkcs7
	}
	return it
}

// decodeBase64 ignores white space, and the backslashes that continue lines in Java properties.
func decodeBase64(text string) ([]byte, error) {
	return base64.StdEncoding.DecodeString(strings.ReplaceAll(strings.Join(strings.Fields(text), ""), `\`, ""))
}

// scanDER returns the DER values at the start of a file.
func scanDER(data []byte) []item {
	if k := containerKind(data); k != unknown {
		return []item{{kind: k, data: data}}
	}
	var items []item
	for {
		var value asn1.RawValue
		rest, err := asn1.Unmarshal(data, &value)
		if err != nil {
			return items
		}
		k := derKind(value.FullBytes)
		if k == unknown {
			return items
		}
		items, data = append(items, item{kind: k, data: value.FullBytes}), rest
	}
}

// The first bytes of Java's keystores, and the DER encodings of some object identifiers.
const (
	jksMagic   = "\xfe\xed\xfe\xed"
	jceksMagic = "\xce\xce\xce\xce"

	oidPKCS      = "\x2a\x86\x48\x86\xf7\x0d\x01" // 1.2.840.113549.1
	oidPKCS5     = oidPKCS + "\x05"
	oidPKCS7     = oidPKCS + "\x07"
	oidPKCS12PBE = oidPKCS + "\x0c\x01"
	oidRC2       = oidPKCS12PBE + "\x06" // pbeWithSHAAnd40BitRC2-CBC
)

// containerKind identifies a format by the object identifier near its start. It does not parse the
// data, because these formats may use BER, which encoding/asn1 rejects.
//
//	PKCS#12           SEQUENCE { INTEGER 3, SEQUENCE { OID pkcs-7 ...
//	PKCS#7            SEQUENCE { OID pkcs-7 ...
//	encrypted PKCS#8  SEQUENCE { SEQUENCE { OID pkcs-5 or pkcs-12PbeIds ...
func containerKind(data []byte) kind {
	head := string(data[:min(len(data), 26)])
	switch before, _, found := strings.Cut(head, oidPKCS7); {
	case !strings.HasPrefix(head, "\x30"):
		return unknown
	case found && strings.Contains(before, "\x02\x01\x03\x30"):
		return pkcs12
	case found:
		return pkcs7
	case strings.Contains(head, oidPKCS5), strings.Contains(head, oidPKCS12PBE):
		return encryptedKey
	}
	return unknown
}

func derKind(der []byte) kind {
	if _, err := x509.ParseCertificate(der); err == nil {
		return certificate
	}
	if _, err := parseKey(der); err == nil {
		return privateKey
	}
	if _, err := x509.ParseCertificateRequest(der); err == nil {
		return signingRequest
	}
	if _, err := x509.ParseRevocationList(der); err == nil {
		return revocationList
	}
	if _, err := x509.ParsePKIXPublicKey(der); err == nil {
		return publicKey
	}
	return unknown
}

var errKey = errors.New("a private key that is damaged or of an unsupported type; " +
	"use an RSA, ECDSA (P-256, P-384 or P-521) or Ed25519 key")

// parseKey parses a private key in PKCS#8, PKCS#1 or SEC 1.
func parseKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	return nil, errKey
}

// filter returns the items of one kind.
func filter(items []item, k kind) (found []item) {
	for _, it := range items {
		if it.kind == k {
			found = append(found, it)
		}
	}
	return found
}
