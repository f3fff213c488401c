package certfile

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// want is what a caller needs from a file.
type want int

const (
	wantCertificate want = iota
	wantAuthority
	wantKey
	wantKeyBesideCertificate // the same file provides the certificate
)

func (w want) isKey() bool { return w == wantKey || w == wantKeyBesideCertificate }

func (w want) String() string {
	return [...]string{"certificate", "CA certificate", "private key", "private key"}[w]
}

// explain returns the error for a file that has no usable item of the wanted kind. It prefers an
// item that can be converted to one that is merely in the wrong place.
func explain(f File, items []item, w want) error {
	for _, it := range items {
		if what, command := conversion(f, it, w); command != "" {
			return fmt.Errorf("%v %s with `%s`, and use %s instead", f, what, command, f.output())
		}
	}
	if found := filter(items, damaged); len(found) > 0 {
		return damagedBlock(f, found[0])
	}
	switch {
	case len(bytes.TrimSpace(f.Data)) == 0:
		return fmt.Errorf("%v is empty; it must contain a %v", f, w)
	case len(items) == 0:
		return fmt.Errorf("%v contains no %v in PEM or DER format; PEM starts with a -----BEGIN line", f, w)
	case w == wantKeyBesideCertificate:
		show := "cat "
		if items[0].label == "" {
			show = "openssl x509 -inform DER -in "
		}
		return fmt.Errorf("%v contains a certificate but no private key; combine the certificate and its key with "+
			"`(umask 077; { %s && openssl pkey -in KEY_FILE; } > %s)`", f, show+f.input(), f.output())
	case w == wantCertificate && len(filter(items, signingRequest)) > 0:
		return fmt.Errorf("%v is a certificate signing request (CSR), not a certificate; send it to your CA, or sign "+
			"it with `openssl x509 -req%s -in %s -CA CA_FILE -CAkey CA_KEY_FILE -copy_extensions copy -days 365 "+
			"-out %s`", f, inform(items[0]), f.input(), f.output())
	}
	i := max(0, slices.IndexFunc(items, func(it item) bool { return it.kind != unknown }))
	return fmt.Errorf("%v contains %s, but no %v", f, describe(items[i]), w)
}

// conversion returns what an item is and the command that converts it, or no command if the item
// cannot provide what is wanted.
func conversion(f File, it item, w want) (what, command string) {
	in, out := f.input(), f.output()
	switch {
	case it.kind == base64Text:
		return "is base64-encoded; decode it", fmt.Sprintf("(umask 077; base64 -d < %s > %s)", in, out)
	case it.kind == pkcs12:
		options := " -nodes"
		if w == wantAuthority {
			options = " -nokeys"
		}
		if bytes.Contains(it.data, []byte(oidRC2)) { // OpenSSL 3 disables RC2 by default
			options += " -legacy"
		}
		return "is a PKCS#12 keystore; convert it to PEM",
			fmt.Sprintf("openssl pkcs12 -in %s%s -out %s", in, options, out)
	case it.kind == javaKeystore:
		return convertKeystore(f, it, w)
	case it.kind == pkcs7 && !w.isKey():
		return "is a PKCS#7 bundle; convert it to PEM",
			fmt.Sprintf("openssl pkcs7%s -in %s -print_certs -out %s", inform(it), in, out)
	case it.kind == trustedCertificate && !w.isKey():
		return "is in OpenSSL's " + it.label + " format; convert it",
			fmt.Sprintf("openssl storeutl -certs -out %s %s", out, in)
	case it.kind == encryptedKey && w == wantKeyBesideCertificate:
		return "contains an encrypted private key; decrypt it", fmt.Sprintf("(umask 077; { openssl pkey -in %s && "+
			"sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' %[1]s; } > %s)", in, out)
	case it.kind == encryptedKey && w == wantKey:
		return "contains an encrypted private key; decrypt it",
			fmt.Sprintf("openssl pkey%s -in %s -out %s", inform(it), in, out)
	case it.kind == openSSHKey && w == wantKey && !bytes.Contains(it.data, []byte("ssh-ed25519")):
		return "is an OpenSSH private key; convert it to PKCS#8",
			fmt.Sprintf("install -m 600 %s %s && ssh-keygen -p -N '' -m PKCS8 -f %[2]s", in, out)
	}
	return "", ""
}

func convertKeystore(f File, it item, w want) (what, command string) {
	format := "JKS"
	if bytes.HasPrefix(it.data, []byte(jceksMagic)) {
		format = "JCEKS"
	}
	what = "is a Java keystore (" + format + "); convert it to PEM"
	if w == wantAuthority {
		return what, fmt.Sprintf("keytool -list -rfc -storetype %s -keystore %s > %s", format, f.input(), f.output())
	}
	return what, fmt.Sprintf("keytool -importkeystore -srcstoretype %s -srckeystore %s -deststoretype PKCS12 "+
		"-destkeystore %s && openssl pkcs12 -in %[3]s -nodes -out %s",
		format, f.input(), quote(f.path()+".p12"), f.output())
}

// describe names an item that is not what the caller wants.
func describe(it item) string {
	switch it.kind {
	case certificate, trustedCertificate:
		return "a certificate"
	case privateKey:
		return "a private key"
	case encryptedKey:
		return "an encrypted private key"
	case openSSHKey:
		return "an OpenSSH key, which TLS cannot use"
	case publicKey:
		return "a public key"
	case signingRequest:
		return "a certificate signing request (CSR)"
	case revocationList:
		return "a certificate revocation list (CRL)"
	case pkcs7:
		return "a PKCS#7 bundle"
	}
	return "a PEM block of type " + it.label
}

func damagedBlock(f File, it item) error {
	return fmt.Errorf("%v contains a damaged %s block: %w; get a new copy", f, it.label, it.err)
}

func mismatch(chain, key File, certificates []*x509.Certificate) error {
	if len(certificates) == 0 {
		return nil
	}
	return fmt.Errorf("the private key in %v does not match the certificate %q in %v; use the private key that was "+
		"used to request the certificate", key, certificates[0].Subject, chain)
}

// inform returns the option that OpenSSL needs to read the item.
func inform(it item) string {
	if it.label == "" {
		return " -inform DER"
	}
	return ""
}

// path returns the file's path in a form that no command takes for an option.
func (f File) path() string {
	if strings.HasPrefix(f.Path, "-") {
		return "./" + f.Path
	}
	return cmp.Or(f.Path, "FILE")
}

// input returns the file's path as a shell word.
func (f File) input() string { return quote(f.path()) }

// output returns the path of the converted file as a shell word. It keeps any other extension, so
// that server.key and server.p7b are not converted to the same file.
func (f File) output() string {
	if name, found := strings.CutSuffix(f.path(), ".pem"); found {
		return quote(name + "-converted.pem")
	}
	return quote(f.path() + ".pem")
}

var shellWord = regexp.MustCompile(`^[\w./:@%+=,-]+$`)

func quote(word string) string {
	if shellWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
