package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// KafkaListener is one port for Kafka clients.
type KafkaListener struct {
	Name      string // "" for the default listener, kafka.address
	Address   string // host:port to listen on
	Advertise string // host:port that clients are given; "" to derive it from Address
}

// All returns the default listener, unless it is off, and then the named ones in order of name.
func (k Kafka) All() []KafkaListener {
	var all []KafkaListener
	if k.Address != "" {
		all = append(all, KafkaListener{Address: k.Address, Advertise: k.Advertise})
	}
	addresses, _ := Listeners.parseListeners(k.Listeners) // Load has checked both
	advertised, _ := Listeners.parseListeners(k.AdvertiseListeners)
	for name, address := range addresses {
		all = append(all, KafkaListener{name, address, advertised[name]})
	}
	slices.SortFunc(all, func(a, b KafkaListener) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// CertificateOf returns a named listener's own certificate and key files, or empty paths.
func (k Kafka) CertificateOf(name string) (certificate, key string) {
	certificates, _ := listenerPaths.parseListeners(k.Certificates) // Load has checked both
	keys, _ := listenerPaths.parseListeners(k.Keys)
	return certificates[name], keys[name]
}

// validate rejects an advertised address or a certificate without a listener.
func (k Kafka) validate() error {
	addresses, _ := Listeners.parseListeners(k.Listeners)
	advertised, _ := Listeners.parseListeners(k.AdvertiseListeners)
	for name := range advertised {
		if addresses[name] == "" {
			return fmt.Errorf("kafka.advertise_listeners (--kafka-advertise-listeners) names the listener %q, "+
				"which is not in kafka.listeners (--kafka-listeners)", name)
		}
	}
	for _, list := range []string{k.Certificates, k.Keys} {
		paths, _ := listenerPaths.parseListeners(list)
		for name := range paths {
			if certificate, key := k.CertificateOf(name); certificate == "" || key == "" || addresses[name] == "" {
				return fmt.Errorf("for its own certificate, the listener %q must be in each of kafka.listeners, "+
					"kafka.certificate_files and kafka.key_files", name)
			}
		}
	}
	return nil
}

// parseListeners parses a list into addresses or paths by name. Names are not case-sensitive.
func (k Kind) parseListeners(text string) (map[string]string, error) {
	if text == "" {
		return nil, nil
	}
	addresses := map[string]string{}
	for item := range strings.SplitSeq(text, ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(item), "=")
		name = strings.ToLower(name)
		switch {
		case k == listenerPaths && address == "":
			return nil, errors.New("must be a comma-separated list of NAME=PATH, such as outside=/etc/troupe/outside.pem")
		case k == Listeners && Address.readText(address, &address) != nil:
			return nil, errors.New("must be a comma-separated list of NAME=HOST:PORT, such as outside=0.0.0.0:19092")
		case !catalog.ValidListenerName(name):
			return nil, fmt.Errorf("invalid listener name %q: must be 1 to %d letters, digits, '_' or '-'",
				name, catalog.MaxListenerNameBytes)
		case addresses[name] != "":
			return nil, fmt.Errorf("listener %q is given twice", name)
		case len(addresses) == catalog.MaxNamedListeners:
			return nil, fmt.Errorf("a broker can have at most %d named listeners", catalog.MaxNamedListeners)
		}
		addresses[name] = address
	}
	return addresses, nil
}
