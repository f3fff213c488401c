package main

import (
	"context"
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// librdkafkaSettings writes the properties file for kcat and the Python client.
func (s *secured) librdkafkaSettings(l login) (string, error) {
	lines := []string{"bootstrap.servers=" + s.kafka, "ssl.ca.location=" + s.file(authorityFile)}
	if l.mechanism == certificate {
		lines = append(lines, "security.protocol=SSL", "ssl.certificate.location="+s.file(annFile), "ssl.key.location="+s.file(annFile))
	} else {
		lines = append(lines, "security.protocol=SASL_SSL", "sasl.mechanism="+l.mechanism, "sasl.username="+l.user, "sasl.password="+l.password)
	}
	return s.properties("librdkafka.properties", lines...)
}

// kcatLogin is kcat, with the librdkafka that it was built with.
type kcatLogin struct {
	*secured
	version string
}

func (c *kcatLogin) name() string { return strings.TrimSpace("kcat " + c.version) }

func (c *kcatLogin) prepare(ctx context.Context, s *secured) error {
	c.secured = s
	if _, err := exec.LookPath("kcat"); err != nil {
		return unavailablef("not installed; install the Debian package kcat")
	}
	output, err := c.run(ctx, "", "kcat", "-V")
	if _, after, found := strings.Cut(output, "Version "); found {
		c.version, _, _ = strings.Cut(after, " ")
	}
	return err
}

func (c *kcatLogin) kcat(ctx context.Context, l login, line string, arguments ...string) (string, error) {
	settings, err := c.librdkafkaSettings(l)
	if err != nil {
		return "", err
	}
	return c.run(ctx, line, "kcat", append([]string{"-F", settings}, arguments...)...)
}

func (c *kcatLogin) write(ctx context.Context, l login, topic, value string) (string, error) {
	return c.kcat(ctx, l, value, "-P", "-t", topic)
}

func (c *kcatLogin) read(ctx context.Context, l login, topic string) (string, error) {
	return c.kcat(ctx, l, "", "-C", "-t", topic, "-o", "beginning", "-e")
}

func (c *kcatLogin) try(ctx context.Context, l login) (string, error) {
	return c.write(ctx, l, "logins", "v")
}

// pythonPackage is the Python client, which bundles a current librdkafka.
const pythonPackage = "confluent-kafka==2.16.2"

//go:embed login.py
var pythonProgram []byte

// pythonLogin is Python's confluent-kafka, in its own virtual environment.
type pythonLogin struct {
	*secured
	cache string // the directory of the virtual environment
}

func (c *pythonLogin) name() string { return "confluent-kafka" }

func (c *pythonLogin) python() string { return filepath.Join(c.cache, "python", "bin", "python") }

func (c *pythonLogin) prepare(ctx context.Context, s *secured) (err error) {
	c.secured = s
	if c.cache, err = filepath.Abs(c.cache); err != nil {
		return err
	}
	if err := os.WriteFile(s.file("login.py"), pythonProgram, 0o600); err != nil {
		return err
	}
	if _, err := c.run(ctx, "", c.python(), "-c", "import confluent_kafka"); err == nil {
		return nil
	}
	for _, line := range [][]string{
		{"python3", "-m", "venv", filepath.Join(c.cache, "python")}, {c.python(), "-m", "pip", "install", "--quiet", pythonPackage},
	} {
		if _, err := c.run(ctx, "", line[0], line[1:]...); err != nil {
			return unavailablef("cannot install %s: %v", pythonPackage, err)
		}
	}
	return nil
}

func (c *pythonLogin) program(ctx context.Context, l login, arguments ...string) (string, error) {
	settings, err := c.librdkafkaSettings(l)
	if err != nil {
		return "", err
	}
	return c.run(ctx, "", c.python(), append([]string{c.file("login.py"), settings}, arguments...)...)
}

func (c *pythonLogin) write(ctx context.Context, l login, topic, value string) (string, error) {
	return c.program(ctx, l, topic, value)
}

func (c *pythonLogin) read(ctx context.Context, l login, topic string) (string, error) {
	return c.program(ctx, l, topic)
}

func (c *pythonLogin) try(ctx context.Context, l login) (string, error) {
	return c.write(ctx, l, "logins", "v")
}
