package rig

import (
	"context"
	"path/filepath"
)

// PythonPackage is the Python client, which bundles a current librdkafka.
const PythonPackage = "confluent-kafka==2.16.2"

// InstallPython returns the interpreter of a virtual environment in the cache that has PythonPackage.
func (s *Secured) InstallPython(ctx context.Context, cache string) (string, error) {
	environment, err := filepath.Abs(filepath.Join(cache, "python"))
	if err != nil {
		return "", err
	}
	python := filepath.Join(environment, "bin", "python")
	if _, err := s.Run(ctx, "", python, "-c", "import confluent_kafka"); err == nil {
		return python, nil
	}
	for _, line := range [][]string{
		{"python3", "-m", "venv", environment}, {python, "-m", "pip", "install", "--quiet", PythonPackage},
	} {
		if _, err := s.Run(ctx, "", line[0], line[1:]...); err != nil {
			return "", Unavailablef("cannot install %s: %v", PythonPackage, err)
		}
	}
	return python, nil
}
