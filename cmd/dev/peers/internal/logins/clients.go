package logins

import (
	"context"
	_ "embed"
	"os"
	"os/exec"
	"strings"

	"troupe/cmd/dev/peers/internal/rig"
)

// librdkafkaSettings writes the properties file for kcat and the Python client.
func librdkafkaSettings(s *rig.Secured, l login) (string, error) {
	lines := []string{"bootstrap.servers=" + s.Kafka, "ssl.ca.location=" + s.File(rig.AuthorityFile)}
	if l.mechanism == certificate {
		lines = append(lines, "security.protocol=SSL", "ssl.certificate.location="+s.File(rig.AnnFile), "ssl.key.location="+s.File(rig.AnnFile))
	} else {
		lines = append(lines, "security.protocol=SASL_SSL", "sasl.mechanism="+l.mechanism, "sasl.username="+l.user, "sasl.password="+l.password)
	}
	return s.Properties("librdkafka.properties", lines...)
}

// kcatLogin is kcat, with the librdkafka that it was built with.
type kcatLogin struct {
	*rig.Secured
	version string
}

func (c *kcatLogin) name() string { return strings.TrimSpace("kcat " + c.version) }

func (c *kcatLogin) prepare(ctx context.Context, s *rig.Secured) error {
	c.Secured = s
	if _, err := exec.LookPath("kcat"); err != nil {
		return rig.Unavailablef("not installed; install the Debian package kcat")
	}
	output, err := c.Run(ctx, "", "kcat", "-V")
	if _, after, found := strings.Cut(output, "Version "); found {
		c.version, _, _ = strings.Cut(after, " ")
	}
	return err
}

func (c *kcatLogin) kcat(ctx context.Context, l login, line string, arguments ...string) (string, error) {
	settings, err := librdkafkaSettings(c.Secured, l)
	if err != nil {
		return "", err
	}
	return c.Run(ctx, line, "kcat", append([]string{"-F", settings}, arguments...)...)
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

//go:embed login.py
var pythonProgram []byte

// pythonLogin is Python's confluent-kafka, in its own virtual environment.
type pythonLogin struct {
	*rig.Secured
	cache  string // the directory of the virtual environment
	python string
}

func (c *pythonLogin) name() string { return "confluent-kafka" }

func (c *pythonLogin) prepare(ctx context.Context, s *rig.Secured) (err error) {
	c.Secured = s
	if c.python, err = s.InstallPython(ctx, c.cache); err != nil {
		return err
	}
	return os.WriteFile(s.File("login.py"), pythonProgram, 0o600)
}

func (c *pythonLogin) program(ctx context.Context, l login, arguments ...string) (string, error) {
	settings, err := librdkafkaSettings(c.Secured, l)
	if err != nil {
		return "", err
	}
	return c.Run(ctx, "", c.python, append([]string{c.File("login.py"), settings}, arguments...)...)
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
