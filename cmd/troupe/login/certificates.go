package login

import (
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/certfile"
)

// systemAuthority selects the system's CAs in place of a file.
const systemAuthority = "system"

// loadAuthority applies --authority, and converts the login's CA certificates to plain PEM. That
// also keeps anything else in the file, such as the CA's key, out of a saved login.
func (f *Flags) loadAuthority(l *Login) error {
	if f.authority == systemAuthority {
		l.System, l.Authority = true, nil
	}
	if f.authority == systemAuthority || f.authority == "" && l.Authority == nil {
		return nil
	}
	file, err := f.open(l, "authority", f.authority, l.Authority)
	if err != nil {
		return err
	}
	authorities, err := certfile.Authorities(file)
	if err != nil {
		return terminal.Usagef("%v (`troupe cert authority` on a broker host prints the cluster's CA certificate)", err)
	}
	if err := certfile.CheckValidity(file.String(), time.Now(), authorities...); err != nil {
		return terminal.Usagef("%v; check this machine's clock, or get the current CA certificate", err)
	}
	l.System, l.Authority = false, certfile.EncodeAuthorities(authorities)
	return nil
}

// loadCertificate applies --certificate, and converts the login's certificate and key to plain PEM.
func (f *Flags) loadCertificate(l *Login) error {
	if f.certificate == "" && l.Certificate == nil {
		return nil
	}
	file, err := f.open(l, "certificate", f.certificate, l.Certificate)
	if err != nil {
		return err
	}
	pair, err := certfile.KeyPair(file, file)
	if err != nil {
		return terminal.Usagef("%v", err)
	}
	// Only the broker's clock decides, so this is a warning and not an error.
	if err := certfile.CheckValidity(file.String(), time.Now(), pair.Leaf); err != nil {
		l.Warnings = append(l.Warnings, err.Error()+"; get a new certificate from your CA or with `troupe cert "+
			"client NAME`")
	}
	l.Certificate, err = remote.EncodePEM(&pair)
	return err
}

// open returns the file at path, which is the value of the flag called name, or else the text that
// the login file has under the key of that name.
func (f *Flags) open(l *Login, name, path string, saved []byte) (certfile.File, error) {
	file := certfile.File{Data: saved, Label: "`" + name + ":` in " + f.source()}
	if path != "" {
		var err error
		if file, err = certfile.Read(path); err != nil {
			return file, terminal.Usagef("--%s: %v", name, err)
		}
		file.Label = "--" + name + " " + path
	}
	if err := certfile.Damage(file); err != nil {
		l.Warnings = append(l.Warnings, err.Error())
	}
	return file, nil
}
