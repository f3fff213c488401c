package main

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// rootsPath is the first place where Go looks for the system's CA certificates on Linux.
const rootsPath = "etc/ssl/certs/ca-certificates.crt"

const rootsNotice = `# Root certificates from Mozilla's NSS trust store, taken from golang.org/x/crypto/x509roots/fallback.
# That store is under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/
`

// rootCertificates returns the image's CA bundle. It comes from a pinned module, not from the build
// machine, so that builds are reproducible. Roots that Mozilla trusts only up to a date are left
// out, because a PEM file cannot express that.
func rootCertificates() file {
	body := []byte(rootsNotice)
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			body = append(body, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return file{path: rootsPath, mode: 0o644, body: body}
}
