package certfile

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"math/big"
	"time"
	"unicode/utf16"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var issuedAt = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// identity is a certificate and its key.
type identity struct {
	*x509.Certificate
	key crypto.Signer
}

// issue creates a certificate that is valid for a year. It is self-signed if ca is nil, and has a
// new ECDSA key if key is nil.
func issue(name string, ca *identity, key crypto.Signer) *identity {
	if key == nil {
		key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: issuedAt, NotAfter: issuedAt.AddDate(1, 0, 0), KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	if ca == nil {
		ca = &identity{template, key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, ca.Certificate, key.Public(), ca.key))
	return &identity{must(x509.ParseCertificate(der)), key}
}

func (i *identity) pem() string    { return block("CERTIFICATE", i.Raw) }
func (i *identity) keyDER() []byte { return must(x509.MarshalPKCS8PrivateKey(i.key)) }
func (i *identity) keyPEM() string { return block("PRIVATE KEY", i.keyDER()) }

func (i *identity) csr() []byte {
	return must(x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: i.Subject}, i.key))
}

// legacyEncryptedKey returns the key as `openssl ec -aes128` writes it.
func (i *identity) legacyEncryptedKey() string {
	der := must(x509.MarshalECPrivateKey(i.key.(*ecdsa.PrivateKey)))
	//lint:ignore SA1019 The deprecated format is the test input.
	encrypted := must(x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", der, []byte("example"), x509.PEMCipherAES128))
	return string(pem.EncodeToMemory(encrypted))
}

var (
	root         = issue("root", nil, nil)
	intermediate = issue("intermediate", root, nil)
	leaf         = issue("leaf", intermediate, nil)
	stranger     = issue("stranger", nil, nil)
)

func block(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

func toUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// sequence encodes an ASN.1 SEQUENCE. The containers below have the outer structure of their
// formats and filler as content.
func sequence(values ...any) asn1.RawValue {
	s := asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true}
	for _, v := range values {
		s.Bytes = append(s.Bytes, must(asn1.Marshal(v))...)
	}
	return s
}

func pkcsOID(arcs ...int) asn1.ObjectIdentifier {
	return append(asn1.ObjectIdentifier{1, 2, 840, 113549, 1}, arcs...)
}

var (
	filler          = make([]byte, 300)
	samplePKCS7     = must(asn1.Marshal(sequence(pkcsOID(7, 2), filler)))
	samplePKCS12    = must(asn1.Marshal(sequence(3, sequence(pkcsOID(7, 1), filler))))
	samplePKCS12RC2 = must(asn1.Marshal(sequence(3, sequence(pkcsOID(7, 1), filler, pkcsOID(12, 1, 6)))))
	sampleEncrypted = must(asn1.Marshal(sequence(sequence(pkcsOID(5, 13)), filler)))
)

func file(path, data string) File { return File{Path: path, Data: []byte(data)} }
