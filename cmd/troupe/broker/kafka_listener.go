package broker

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strconv"
	"syscall"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway"
	"troupe/gateway/kafka"
	"troupe/partitions/catalog"
)

// maxHostBytes is the length of the longest DNS name.
const maxHostBytes = 255

// kafkaListener is an open port for Kafka clients.
type kafkaListener struct {
	net.Listener
	config     config.KafkaListener
	advertised catalog.Listener // zero unless the operator gave an address
}

// kafkaListeners are a broker's ports for Kafka clients, in the order of config.Kafka.All.
type kafkaListeners []kafkaListener

// defaultAddress returns where the default listener is bound, or "" if there is none.
func (all kafkaListeners) defaultAddress() string {
	if len(all) == 0 || all[0].config.Name != "" {
		return ""
	}
	return all[0].Addr().String()
}

func (all kafkaListeners) close() {
	for _, l := range all {
		l.Close()
	}
}

// listenKafka opens the ports for Kafka clients. The default port may be taken by a Kafka broker or
// by another Troupe broker. The operator did not ask for it, so the broker starts without it.
func (b *service) listenKafka(ctx context.Context) error {
	if c := b.config.Kafka; c.Address == "" && c.Advertise != "" {
		return terminal.Usagef("%s %s is set, but %s '' disables the Kafka listener; remove one of them",
			b.named("kafka-advertise"), c.Advertise, b.named("kafka"))
	}
	for _, c := range b.config.Kafka.All() {
		flag, advertiseFlag, prefix := "kafka", "kafka-advertise", ""
		if c.Name != "" {
			flag, advertiseFlag, prefix = "kafka-listeners", "kafka-advertise-listeners", c.Name+"="
		}
		advertised, err := parseAdvertised(c.Advertise)
		if err != nil {
			return terminal.Usagef("%s %s%s: %v", b.named(advertiseFlag), prefix, c.Advertise, err)
		}
		knowsOwnHost := b.config.Cluster.Advertise != "" || !isLoopback(hostOf(b.config.Gossip.Address))
		if isWildcard(hostOf(c.Address)) && !advertised.Advertised && !knowsOwnHost {
			return terminal.Usagef("%s %s%s: cannot advertise a wildcard address to clients; "+
				"add --%s %sHOST:PORT or --advertise HOST with an address that clients can reach",
				b.named(flag), prefix, c.Address, advertiseFlag, prefix)
		}
		listener, err := listenTCP(ctx, c.Address)
		switch {
		case err == nil:
			b.kafka = append(b.kafka, kafkaListener{listener, c, advertised})
		case errors.Is(err, syscall.EADDRINUSE) && c.Name == "" && c.Address == config.DefaultKafka:
			b.log.Warn("Kafka listener disabled: address already in use, possibly by Kafka or another broker",
				"address", c.Address, "next",
				"choose another address with --kafka HOST:PORT, or disable the listener with --kafka ''")
		default:
			return cannotListen(flag, b.named(flag), prefix+c.Address, err)
		}
	}
	return nil
}

// parseAdvertised parses an advertised address. It returns the zero Listener for "".
func parseAdvertised(address string) (catalog.Listener, error) {
	if address == "" {
		return catalog.Listener{}, nil
	}
	host, text, err := net.SplitHostPort(address)
	port, portErr := strconv.ParseUint(text, 10, 16)
	if err != nil || portErr != nil || port == 0 || isWildcard(host) || len(host) > maxHostBytes {
		return catalog.Listener{}, errors.New(
			"an advertised address must be a specific host and port, such as kafka-1.example:9092")
	}
	return catalog.Listener{Host: host, Port: uint16(port), Advertised: true}, nil
}

// clientAddress returns the address that clients are given: the advertised one, else the listener's
// own. brokerHost replaces a wildcard host.
func (l kafkaListener) clientAddress(brokerHost string) catalog.Listener {
	if l.advertised.Advertised {
		return l.advertised
	}
	host := hostOf(l.config.Address)
	if isWildcard(host) {
		host = brokerHost
	}
	if ip := net.ParseIP(host); ip != nil {
		host = ip.String()
	}
	return catalog.Listener{Host: host, Port: uint16(l.Addr().(*net.TCPAddr).Port)}
}

var addressingModes = map[string]catalog.Addressing{
	"auto": catalog.AddressingAuto, "per-broker": catalog.AddressingPerBroker, "single": catalog.AddressingSingle,
}

// kafkaAdvertised returns the default listener and the setup for the catalog. Gossip must be running.
func (b *service) kafkaAdvertised() (standard catalog.Listener, setup catalog.KafkaSetup) {
	setup = catalog.KafkaSetup{Addressing: addressingModes[b.config.Kafka.Addressing], Machine: hostOf(b.cluster.Gossip())}
	for _, l := range b.kafka {
		address := l.clientAddress(cmp.Or(b.config.Cluster.Advertise, setup.Machine))
		if l.config.Name == "" {
			standard = address
		} else {
			setup.Named = append(setup.Named, catalog.NamedListener{Name: l.config.Name, Listener: address})
		}
	}
	return standard, setup
}

// kafkaStaticConfig describes this broker to Kafka's tools. brokerHost replaces a wildcard host.
func (b *service) kafkaStaticConfig(brokerHost string) *kafka.StaticConfig {
	static := &kafka.StaticConfig{DataDirectory: b.config.Data.Directory, Rack: b.config.Cluster.Rack}
	if absolute, err := filepath.Abs(static.DataDirectory); err == nil {
		static.DataDirectory = absolute
	}
	for _, l := range b.kafka {
		port := strconv.Itoa(l.Addr().(*net.TCPAddr).Port) // the configured one may be 0
		static.Listeners = append(static.Listeners, kafka.ListenerConfig{
			Name: l.config.Name, Address: net.JoinHostPort(hostOf(l.config.Address), port),
			Advertised:  l.clientAddress(brokerHost).String(),
			RequiresTLS: !b.encryption(l.config.Address).Plain, Policy: b.policy(l.config.Address),
		})
	}
	return static
}

// serveKafka serves every Kafka listener in the background, until the broker is fenced. One that ends
// for another reason sends it to served.
func (b *service) serveKafka(served chan<- error) {
	standard, setup := b.kafkaAdvertised()
	sessions := kafka.NewFetchSessions(b.config.Gateway.Limits, rand.Uint64)
	b.http.metrics.WatchFetchSessions(sessions)
	shares := kafka.NewShareSessions(b.config.Gateway.Limits, rand.Uint64)
	b.http.metrics.WatchShareSessions(shares)
	static := b.kafkaStaticConfig(cmp.Or(b.config.Cluster.Advertise, setup.Machine))
	for _, l := range b.kafka {
		at := b.gatewayListener(l.Listener, l.config.Address)
		if own := b.clients.certificates[l.config.Name]; own != nil {
			at.Encryption.TLS = own.TLS()
		}
		numbers := kafka.Advertised{Here: standard, Setup: setup, Listener: l.config.Name, Static: static}
		at.Language = kafka.Protocol{
			Numbers: numbers, CreatesTopics: b.config.Kafka.CreateTopics, FetchSessions: sessions, ShareSessions: shares,
		}
		at.Meters = []gateway.Meter{b.http.metrics.Kafka}
		go func() {
			if err := b.server.ServeUntil(b.unfenced, at); b.unfenced.Err() == nil {
				served <- err
			}
		}()
	}
	for i, l := range b.kafka[len(b.kafka)-len(setup.Named):] {
		b.log.Info("Kafka listener is open", "name", l.config.Name,
			"address", l.Addr().String(), "advertised", setup.Named[i].String())
	}
}
