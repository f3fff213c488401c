package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"troupe/gateway/client"
)

// Config describes how to connect and authenticate to a Kafka cluster.
type Config struct {
	// Brokers lists the bootstrap servers as HOST:PORT.
	Brokers []string
	// Warnings lists settings that are ignored or unsafe.
	Warnings []string

	settings  settings
	protocol  string // the value of security.protocol, in upper case
	tls       *tlsClient
	mechanism sasl.Mechanism
	user      string
	login     []client.Option // the SASL settings for Troupe's native protocol
}

// Load reads a client file, or takes from as a comma-separated list of HOST:PORT if no such file
// exists.
func Load(from string) (*Config, error) {
	info, err := os.Stat(from)
	switch {
	case err == nil && info.IsDir():
		return nil, fmt.Errorf("%s is a directory; give a client properties file or HOST:PORT", from)
	case err == nil:
		s, err := readSettings(from)
		if err == nil {
			var c *Config
			if c, err = newConfig(s); err == nil {
				return c, nil
			}
		}
		return nil, fmt.Errorf("%s: %w", from, err)
	case strings.ContainsAny(from, "@=\n"):
		return nil, errors.New("the source must be HOST:PORT or the path of a client properties file; " +
			"put credentials and other settings in such a file")
	case strings.Contains(from, ":"):
		return fromAddresses(from)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("file %q does not exist; give a client properties file or HOST:PORT", from)
	}
	return nil, err
}

func fromAddresses(list string) (*Config, error) {
	s := settings{values: map[string]string{"bootstrap.servers": list}}
	switch scheme, _, found := strings.Cut(strings.ToUpper(list), "://"); {
	case found && scheme == "SSL":
		s.values["security.protocol"] = scheme
	case found && strings.HasPrefix(scheme, "SASL_"):
		return nil, fmt.Errorf("%s needs credentials; give a client properties file instead of an address", scheme)
	}
	if _, err := parseBrokers(list); err != nil {
		return nil, fmt.Errorf("the source is not an existing file, and %w", err)
	}
	return newConfig(s)
}

func newConfig(s settings) (*Config, error) {
	servers := s.get("bootstrap.servers", "metadata.broker.list")
	if servers == "" {
		return nil, s.noBrokers()
	}
	c := &Config{settings: s, protocol: strings.ToUpper(cmp.Or(s.get("security.protocol"), "PLAINTEXT"))}
	var err error
	if c.Brokers, err = parseBrokers(servers); err != nil {
		return nil, fmt.Errorf("bootstrap.servers: %w", err)
	}
	switch c.protocol {
	case "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
	default:
		return nil, fmt.Errorf("security.protocol%s must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
			quoteWord(c.protocol))
	}
	if strings.HasSuffix(c.protocol, "SSL") {
		if c.tls, err = loadTLS(s); err != nil {
			return nil, err
		}
		if !c.tls.verifyChain {
			c.warn("enable.ssl.certificate.verification is false, so the brokers' certificates are not checked")
		}
	} else if s.get(trustSettings...) != "" {
		c.warn("the ssl.* settings have no effect, because security.protocol is " + c.protocol)
	}
	if strings.HasPrefix(c.protocol, "SASL") {
		if err := c.loadSASL(); err != nil {
			return nil, err
		}
	} else if s.get("sasl.jaas.config", "sasl.username") != "" {
		c.warn("the sasl.* settings have no effect, because security.protocol is " + c.protocol)
	}
	return c, nil
}

func (c *Config) warn(message string) { c.Warnings = append(c.Warnings, message) }

var (
	listenerName = regexp.MustCompile(`^[\w-]+://`)
	hostName     = regexp.MustCompile(`^[\w.%:-]+$`)
	singleWord   = regexp.MustCompile(`^[\w.:/\[\]-]{1,100}$`)
)

// parseBrokers parses a list of addresses. Like librdkafka, it takes 9092 as the default port.
func parseBrokers(list string) (brokers []string, err error) {
	for _, item := range strings.Fields(strings.ReplaceAll(strings.Trim(list, `"'`), ",", " ")) {
		address := strings.TrimSuffix(listenerName.ReplaceAllString(item, ""), "/")
		if !strings.Contains(address, ":") {
			address += ":9092"
		}
		host, port, err := net.SplitHostPort(address)
		if n, _ := strconv.Atoi(port); err != nil || !hostName.MatchString(host) || n < 1 || n > 65535 {
			return nil, fmt.Errorf("address %d%s is not HOST:PORT", len(brokers)+1, quoteWord(item))
		}
		brokers = append(brokers, address)
	}
	if len(brokers) == 0 {
		return nil, errors.New("the list of addresses is empty")
	}
	return brokers, nil
}

// quoteWord returns a value for an error message, or "" if it is more than one word. A misplaced
// line continuation can append the next setting, which may be a password, to any value.
func quoteWord(value string) string {
	if bare := strings.Trim(value, `"'`); bare != value && singleWord.MatchString(bare) {
		return fmt.Sprintf(" (%s: remove the quotes, which count as part of the value)", value)
	}
	if !singleWord.MatchString(value) {
		return ""
	}
	return fmt.Sprintf(" (%q)", value)
}

// Options returns the options with which a franz-go client connects and authenticates.
func (c *Config) Options() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.ClientID(cmp.Or(c.Property("client.id"), "troupe-migrate"))}
	if c.tls != nil {
		options = append(options, kgo.Dialer(c.tls.dial))
	}
	if c.mechanism != nil {
		options = append(options, kgo.SASL(c.mechanism))
	}
	return options[:len(options):len(options)]
}

// NativeOptions returns the options with which Troupe's client connects and authenticates in the same
// way, for a cluster that is Troupe.
func (c *Config) NativeOptions() (transport, login []client.Option) {
	if c.tls != nil {
		transport = append(transport, client.WithTLS(c.tls.config()))
	}
	return transport, c.login
}

// Property returns the value of any setting in the file, or "". The value may be a secret.
func (c *Config) Property(name string) string { return c.settings.get(name) }

// String describes the connection without its secrets.
func (c *Config) String() string {
	details := []string{c.protocol}
	if c.mechanism != nil {
		details = append(details, c.mechanism.Name())
	}
	if c.user != "" {
		details = append(details, "user "+c.user)
	}
	if subject := c.CertificateSubject(); subject != "" {
		details = append(details, "certificate "+subject)
	}
	return fmt.Sprintf("%s (%s)", strings.Join(c.Brokers, ","), strings.Join(details, ", "))
}

// CertificateSubject returns the distinguished name of the client certificate, or "" if there is none.
func (c *Config) CertificateSubject() string {
	if c.tls == nil || c.tls.certificate == nil {
		return ""
	}
	return c.tls.certificate.Leaf.Subject.String()
}
