package broker

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"

	"troupe/actors/remote"
	"troupe/cmd/troupe/config"
	"troupe/gateway/certfile"
	"troupe/gateway/charset"
	"troupe/partitions"
)

// credentials authenticate brokers to each other. A broker without any listens for its peers only
// on loopback.
type credentials struct {
	text         []byte // the contents of all files, to detect changes
	secrets      []remote.Secret
	certificates *remote.Certificates // nil unless the operator configured some
	authorities  []*x509.Certificate  // those in certificates.Roots
	warnings     []error              // problems that do not prevent using the peer certificates
}

// readCredentials reads the configured secret and certificate files.
func readCredentials(c config.Cluster) (creds credentials, err error) {
	files := map[string]certfile.File{}
	for _, name := range []string{c.SecretFile, c.Certificate, c.Key, c.Authority} {
		if name == "" {
			continue
		}
		file, err := certfile.Read(name)
		if errors.Is(err, fs.ErrNotExist) && name == c.SecretFile {
			return credentials{}, fmt.Errorf("--secret-file %s does not exist; create it with `(umask 077; "+
				"troupe secret new > %s)` on the first broker and copy it to the others", name, name)
		}
		if errors.Is(err, fs.ErrPermission) {
			return credentials{}, fmt.Errorf(
				"%w; the broker runs as %s: run `chown %[2]s %s` as root to let it read the file", err, processUser(), name)
		}
		if err != nil {
			return credentials{}, fmt.Errorf("%w; check that the broker can read --secret-file and the certificate "+
				"files listed by `troupe config show`", err)
		}
		creds.text, files[name] = append(append(creds.text, file.Data...), 0), file
	}
	if c.SecretFile != "" {
		plain, err := charset.Decode(files[c.SecretFile].Data)
		if err == nil {
			creds.secrets, err = remote.ParseSecrets(plain)
		}
		if err != nil {
			return credentials{}, errors.New("--secret-file " + c.SecretFile + ": " + partitions.Reason(err, remote.ErrSecret))
		}
	}
	if c.Certificate != "" {
		creds.certificates, creds.warnings, err = loadPeerCertificates(files[c.Certificate], files[c.Key], files[c.Authority])
		creds.authorities, _ = certfile.Authorities(files[c.Authority]) // an error is among those results
	}
	return creds, err
}

// warnIfSecretIsReadable logs a warning if every local user can read the secret, which grants
// administrator access.
func (b *service) warnIfSecretIsReadable() {
	name := b.config.Cluster.SecretFile
	if readableByAll(name) {
		b.log.Warn("cluster secret is world-readable: any local user can get full access to the cluster",
			"file", name, "next", "chmod o-r "+name)
	}
}

// readableByAll reports whether a file exists and is world-readable.
func readableByAll(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().Perm()&0o004 != 0
}

// processUser returns the name or ID of the user that runs this process.
func processUser() string {
	if own, err := user.Current(); err == nil {
		return own.Username
	}
	return strconv.Itoa(os.Getuid())
}

// gossipKeys returns the keys that encrypt gossip. They come from the secrets even if the links use
// certificates.
func (creds credentials) gossipKeys() [][]byte {
	var keys [][]byte
	for _, s := range creds.secrets {
		keys = append(keys, s.GossipKey())
	}
	return keys
}

// linkSecrets returns the secrets that secure the links, or nil if certificates do.
func (creds credentials) linkSecrets() []remote.Secret {
	if creds.certificates != nil {
		return nil
	}
	return creds.secrets
}

// reloadFiles reloads the secret and certificate files that have changed.
func (b *service) reloadFiles() {
	b.reloadCredentials()
	if ends := b.clients.certificates.review(); !ends.IsZero() {
		b.http.metrics.CertificateEnds.Set(float64(ends.Unix()))
	}
	b.reviewExpiry()
}

// reloadCredentials applies changes to the secret and the peer certificates. A file that cannot be
// read changes nothing: it may be half written, and the next call retries.
func (b *service) reloadCredentials() {
	if b.config.Cluster.SecretFile == "" && b.config.Cluster.Certificate == "" {
		return
	}
	loaded, err := readCredentials(b.config.Cluster)
	if err == nil {
		err = checkReplacement(b.config.Cluster.Certificate, b.credentials.certificates, loaded.certificates)
	}
	if err != nil {
		if b.credentials.text != nil {
			b.log.Error("cannot reload the cluster secret or peer certificates; keeping the previous ones",
				"error", err,
				"next", "fix the file; it is reloaded automatically")
			b.credentials.text = nil
		}
		return
	}
	if bytes.Equal(loaded.text, b.credentials.text) {
		return
	}
	if len(loaded.secrets) > 0 {
		err = errors.Join(b.cluster.SetKeys(loaded.gossipKeys()), b.clients.setSecrets(loaded.secrets))
	}
	err = errors.Join(err, b.updateLinkCredentials(loaded))
	b.credentials = loaded
	b.warnOfPeerCertificates()
	if err != nil {
		b.log.Error("the cluster secret or peer certificates were only partly reloaded",
			"error", err, "next", "restart this broker")
		return
	}
	if len(loaded.secrets) > 1 && b.config.Gateway.Certificate == "" {
		b.log.Info("cluster credentials reloaded", "accepted", len(loaded.secrets),
			"next", "the brokers' CA changes when you move another secret to the first line of the secret file; "+
				"before you do so, give clients all CA certificates that `troupe cert authority` prints")
		return
	}
	b.log.Info("cluster credentials reloaded", "accepted", len(loaded.secrets))
}

// updateLinkCredentials passes new credentials to the links. Before the broker has joined a cluster
// there are no links; they will open with the new credentials.
func (b *service) updateLinkCredentials(creds credentials) error {
	if b.links == nil {
		return nil
	}
	link := b.links.link.Load()
	if creds.certificates != nil {
		return link.SetCertificates(*creds.certificates)
	}
	return link.SetSecrets(creds.linkSecrets())
}
