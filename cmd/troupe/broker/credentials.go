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
)

// credentials is what this broker shows to others and whom it believes. Empty, it stays on loopback.
type credentials struct {
	text         []byte // of all files, to see a change
	secrets      []remote.Secret
	certificates *remote.Certificates // nil unless an operator has given some
}

// readCredentials reads the files that are configured.
func readCredentials(c config.Cluster) (creds credentials, err error) {
	for _, name := range []string{c.SecretFile, c.Certificate, c.Key, c.Authority} {
		if name == "" {
			continue
		}
		text, err := os.ReadFile(name)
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
		creds.text = append(append(creds.text, text...), 0)
		plain, err := charset.Decode(text)
		if name == c.SecretFile {
			if err == nil {
				creds.secrets, err = remote.ParseSecrets(plain)
			}
			if err != nil {
				return credentials{}, errors.New("--secret-file " + name + ": " + strings.TrimSuffix(err.Error(), ": "+remote.ErrSecret.Error()))
			}
		} else if err != nil || !bytes.Equal(plain, text) { // a certificate behind a byte-order mark would be passed over
			return credentials{}, fmt.Errorf("%s is UTF-16 or starts with a byte-order mark, but PEM files must be "+
				"ASCII; save it as UTF-8 without a byte-order mark", name)
		}
	}
	if c.Certificate != "" {
		own, err := remote.ReadCertificates(c.Certificate, c.Key, c.Authority)
		if err != nil {
			return credentials{}, err
		}
		creds.certificates = &own
	}
	return creds, nil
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
	if err != nil {
		b.log.Error("the cluster secret or peer certificates were only partly reloaded",
			"error", err, "next", "restart this broker")
		return
	}
	if len(now.secrets) > 1 && b.config.Gateway.Certificate == "" {
		b.log.Info("cluster credentials reloaded", "accepted", len(now.secrets),
			"next", "the first secret in the file determines the CA; before you reorder the secrets, give clients "+
				"the output of `troupe cert authority`, which includes every CA")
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
