package real

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/actors/remote"
	"troupe/simulation/leaks"
	"troupe/simulation/seaweed"
)

// checkSecrets checks that no broker has logged the cluster's secret, its own, or a password
// derived from either.
func (r *run) checkSecrets() error {
	secrets, all := leaks.New(), slices.Concat(r.brokers, r.retired)
	files := []string{filepath.Join(r.directory, secretName)}
	for _, b := range all {
		files = append(files, filepath.Join(b.data(), secretName))
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		parsed, problem := remote.ParseSecrets(text)
		if err := errors.Join(err, problem); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := errors.Join(secrets.Add("the secret in "+name, bytes.TrimSpace(text)),
			secrets.Add("the operator password derived from "+name, []byte(parsed[0].OperatorPassword()))); err != nil {
			return err
		}
	}
	if err := secrets.Add("the object store's secret key", []byte(seaweed.SecretKey)); err != nil {
		return err
	}
	for _, b := range all {
		text, err := os.ReadFile(b.log)
		if err == nil {
			err = secrets.In(text)
		}
		if err != nil {
			return fmt.Errorf("the log of %s: %w", b.name, err)
		}
	}
	return nil
}
