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
	addresses, _ := parseListeners(k.Listeners) // Load has checked both
	advertised, _ := parseListeners(k.AdvertiseListeners)
	for name, address := range addresses {
		all = append(all, KafkaListener{name, address, advertised[name]})
	}
	slices.SortFunc(all, func(a, b KafkaListener) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// validate rejects an advertised address without a listener.
func (k Kafka) validate() error {
	addresses, _ := parseListeners(k.Listeners)
	advertised, _ := parseListeners(k.AdvertiseListeners)
	for name := range advertised {
		if addresses[name] == "" {
			return fmt.Errorf("kafka.advertise_listeners (--kafka-advertise-listeners) names the listener %q, "+
				"which is not in kafka.listeners (--kafka-listeners)", name)
		}
	}
	return nil
}

// parseListeners parses NAME=HOST:PORT,... into addresses by name. Names are not case-sensitive.
func parseListeners(text string) (map[string]string, error) {
	if text == "" {
		return nil, nil
	}
	addresses := map[string]string{}
	for item := range strings.SplitSeq(text, ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(item), "=")
		name = strings.ToLower(name)
		switch {
		case Address.readText(address, &address) != nil:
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
