package clientconfig

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/gateway/charset"
)

// maxFileBytes is the max size of a client file, which may contain a bundle of CA certificates.
const maxFileBytes = 4 << 20

// settings holds the properties of a client file.
type settings struct {
	values    map[string]string
	directory string // of the file
}

// get returns the first of the named settings that is not empty.
func (s settings) get(names ...string) string {
	_, value := s.first(names...)
	return value
}

func (s settings) first(names ...string) (name, value string) {
	for _, name := range names {
		if value := s.values[name]; value != "" {
			return name, value
		}
	}
	return "", ""
}

// withPrefix returns the settings whose names start with prefix, without it.
func (s settings) withPrefix(prefix string) settings {
	values := map[string]string{}
	for name, value := range s.values {
		if rest, found := strings.CutPrefix(name, prefix); found {
			values[rest] = value
		}
	}
	return settings{values, s.directory}
}

// path resolves a relative path against the working directory, as Kafka's clients do, or against
// the client file's directory if it exists only there.
func (s settings) path(path string) string {
	if _, err := os.Stat(path); err != nil && !filepath.IsAbs(path) {
		beside := filepath.Join(s.directory, path)
		if _, err := os.Stat(beside); err == nil {
			return beside
		}
	}
	return path
}

func readSettings(path string) (settings, error) {
	text, err := readText(path)
	if err != nil {
		return settings{}, err
	}
	values, err := parseSettings(text)
	if err != nil {
		return settings{}, err
	}
	s := settings{values, filepath.Dir(path)}
	return s, s.resolveVariables()
}

// readText returns a file's text as UTF-8. Bytes that are not UTF-8 are read as ISO 8859-1, which
// is the encoding of Java properties.
func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	switch {
	case err != nil:
		return "", err
	case len(data) > maxFileBytes:
		return "", fmt.Errorf("the file is larger than %d MiB, the limit for client files", maxFileBytes>>20)
	case isJKS(data) || isPKCS12(data) || bytes.HasPrefix(data, []byte("-----BEGIN")):
		return "", errors.New("this is a keystore or certificate; give a client properties file that names it in " +
			"ssl.truststore.location or ssl.keystore.location")
	}
	if data, err = charset.Decode(data); err != nil || utf8.Valid(data) {
		return string(data), err
	}
	runes := make([]rune, len(data))
	for i, b := range data {
		runes[i] = rune(b)
	}
	return string(runes), nil
}

// parseSettings detects a file's format and parses it.
func parseSettings(text string) (map[string]string, error) {
	lines := splitLines(text)
	if values := parseAPIKeyFile(lines); values != nil {
		return values, nil
	}
	if values := parseLibrdkafka(lines); isLibrdkafka(values) {
		return values, nil
	}
	values, err := parseJava(lines)
	addSpringSettings(values)
	return values, err
}

// isLibrdkafka reports whether a file has settings that only librdkafka knows, and none that only
// Java knows. The two formats differ in whether a backslash is an escape.
func isLibrdkafka(values map[string]string) bool {
	s := settings{values: values}
	return s.get("sasl.username", "sasl.password", "sasl.mechanisms", "sasl.oauthbearer.client.secret",
		"metadata.broker.list", "ssl.ca.location", "ssl.ca.pem", "ssl.key.location", "ssl.key.pem") != "" &&
		s.get("sasl.jaas.config", "ssl.truststore.location", "ssl.truststore.certificates", "ssl.keystore.key") == ""
}

var springWords = strings.NewReplacer("trust-store-", "truststore.", "key-store-", "keystore.", "-", ".")

// addSpringSettings adds the settings of a Spring Boot file under Kafka's names.
func addSpringSettings(values map[string]string) {
	spring := settings{values: values}.withPrefix("spring.kafka.")
	for _, name := range slices.Sorted(maps.Keys(spring.values)) {
		value := spring.values[name]
		if strings.HasPrefix(name, "ssl.") {
			value = strings.TrimPrefix(value, "file:")
		}
		values[springWords.Replace(name)] = value
	}
	maps.Copy(values, spring.withPrefix("properties.").values)
}

var prefixedServers = regexp.MustCompile(`^([\w.-]+\.)bootstrap\.servers$`)

// noBrokers returns the error for a file without bootstrap.servers.
func (s settings) noBrokers() error {
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		switch match := prefixedServers.FindStringSubmatch(name); {
		case match != nil:
			return fmt.Errorf("bootstrap.servers is not set, but %s is; extract the source's settings with "+
				"`(umask 077; sed -n 's/^%s//p' FILE > source.properties)`", name, match[1])
		case strings.HasPrefix(name, "KafkaClient"):
			return errors.New("this is a JAAS file; give a client properties file with bootstrap.servers, and with " +
				"the KafkaClient entry as the value of sasl.jaas.config")
		case strings.HasPrefix(name, "{"):
			return errors.New("this is JSON; convert a flat object with " +
				"`(umask 077; jq -r 'to_entries[] | \"\\(.key)=\\(.value)\"' FILE > source.properties)`")
		}
	}
	return errors.New("bootstrap.servers is not set; add the line bootstrap.servers=HOST:PORT")
}
