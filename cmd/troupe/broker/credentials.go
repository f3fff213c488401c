package broker

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"strings"

	"troupe/actors/remote"
	"troupe/cmd/troupe/charset"
	"troupe/cmd/troupe/config"
	"troupe/gateway/certfile"
)

// credentials is what this broker shows to others and whom it believes. Empty, it stays on loopback.
type credentials struct {
	text         []byte // of all files, to see a change
	secrets      []remote.Secret
	certificates *remote.Certificates // nil unless an operator has given some
	warnings     []error              // problems that do not prevent using the peer certificates
}

// readCredentials reads the files that are configured.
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
				"%w; the broker runs as %s: run `chown %[2]s %s` as root to let it read the file", err, runsAs(), name)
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
			return credentials{}, errors.New("--secret-file " + c.SecretFile + ": " + strings.TrimSuffix(err.Error(), ": "+remote.ErrSecret.Error()))
		}
	}
	if c.Certificate != "" {
		creds.certificates, creds.warnings, err = loadPeerCertificates(files[c.Certificate], files[c.Key], files[c.Authority])
	}
	return creds, err
}

// warnOfOpenSecret logs that all users of this machine can read the secret: with it everybody is an administrator.
func (b *service) warnOfOpenSecret() {
	name := b.config.Cluster.SecretFile
	if readableByAll(name) {
		b.log.Warn("cluster secret is world-readable: any local user can get full access to the cluster",
			"file", name, "next", "chmod o-r "+name)
	}
}

// readableByAll tells whether a file is there and every user may read it.
func readableByAll(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().Perm()&0o004 != 0
}

// runsAs is the user of this process.
func runsAs() string {
	if own, err := user.Current(); err == nil {
		return own.Username
	}
	return strconv.Itoa(os.Getuid())
}

// gossipKeys encrypt gossip, whatever secures the links.
func (creds credentials) gossipKeys() [][]byte {
	var keys [][]byte
	for _, s := range creds.secrets {
		keys = append(keys, s.GossipKey())
	}
	return keys
}

// linkSecrets secure the links, unless certificates do.
func (creds credentials) linkSecrets() []remote.Secret {
	if creds.certificates != nil {
		return nil
	}
	return creds.secrets
}

// reviewFiles looks for changes of all files that are read again while the broker runs.
func (b *service) reviewFiles() {
	b.renewCredentials()
	b.clients.certificates.Review()
	if ends := b.clients.certificates.Ends(); !ends.IsZero() {
		b.http.metrics.CertificateEnds.Set(float64(ends.Unix()))
	}
}

// renewCredentials takes over secrets and certificates whose files have changed. What cannot be read changes nothing: the file may be
// half written, and is looked at again.
func (b *service) renewCredentials() {
	if b.config.Cluster.SecretFile == "" && b.config.Cluster.Certificate == "" {
		return
	}
	now, err := readCredentials(b.config.Cluster)
	if err == nil {
		err = checkReplacement(b.config.Cluster.Certificate, b.credentials.certificates, now.certificates)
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
	if bytes.Equal(now.text, b.credentials.text) {
		return
	}
	if len(now.secrets) > 0 {
		err = errors.Join(b.cluster.SetKeys(now.gossipKeys()), b.clients.setSecrets(now.secrets))
	}
	err = errors.Join(err, b.renewLinks(now))
	b.credentials = now
	b.warnOfPeerCertificates()
	if err != nil {
		b.log.Error("the cluster secret or peer certificates were only partly reloaded",
			"error", err, "next", "restart this broker")
		return
	}
	if len(now.secrets) > 1 && b.config.Gateway.Certificate == "" {
		b.log.Info("cluster credentials reloaded", "accepted", len(now.secrets),
			"next", "the brokers' CA changes when you move another secret to the first line of the secret file; "+
				"before you do so, give clients all CA certificates that `troupe cert authority` prints")
		return
	}
	b.log.Info("cluster credentials reloaded", "accepted", len(now.secrets))
}

// renewLinks has the links take over what has changed. Before a broker belongs to a cluster it has none, and they will open with it.
func (b *service) renewLinks(now credentials) error {
	if b.links == nil {
		return nil
	}
	link := b.links.link.Load()
	if now.certificates != nil {
		return link.SetCertificates(*now.certificates)
	}
	return link.SetSecrets(now.linkSecrets())
}
