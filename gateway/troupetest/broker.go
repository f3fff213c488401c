package troupetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"troupe/actors"
	"troupe/actors/admin"
	"troupe/gateway"
	"troupe/gateway/client"
	"troupe/gateway/kafka"
	"troupe/gateway/native"
	"troupe/gateway/registry"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// startStopTimeout bounds starting and stopping a broker, creating its topics and users, and
// Broker.Compact. A broker that takes longer is stuck.
const startStopTimeout = 30 * time.Second

// syncs bounds how many fsyncs and cold reads run at once, as in cmd/troupe.
const syncs = 8

// A Broker is an in-process broker that listens on free loopback ports. It runs until the test that
// started it ends or, if it was started by [Open], until [Broker.Close] is called. It reports a disk
// of 100 GiB with 60 GiB free, unless it has [WithDiskBytes].
type Broker struct {
	options options
	data    string
	address string // unchanged by restarts, as is kafka
	kafka   string // address of the Kafka listener
	// registryAddress is that of the schema registry's listener.
	registryAddress string
	// releasePorts ends the reservations of the three addresses, which outlast restarts.
	releasePorts []func() error
	// cluster is nil for a standalone broker. The founder bootstraps the cluster.
	cluster  *Cluster
	founder  bool
	index    int // in the cluster
	rack     string
	security *security
	identity id.Node

	directory *directory.Directory
	node      *actors.Node
	server    *gateway.Server
	release   func()     // see actors.RealSeams
	served    chan error // what Serve returned

	inside        clientBroker
	closeRegistry func()
}

// An Option configures the brokers started by [Start], [Open] or [StartCluster].
type Option func(*options)

type options struct {
	limits     gateway.Limits
	log        *slog.Logger
	topics     []topic
	tls        bool
	users      []user
	advertised bool
	racks      []string
	level      id.Level // 0: catalog.NewestLevel
	store      *Store
	diskBytes  []int64
	// segmentBytes is the size of log segments and tiered segments, or 0 for the defaults.
	segmentBytes int
}

type topic struct {
	name       string
	partitions int32
	settings   map[string]string
}

// WithTopic creates a topic with the given number of partitions at startup.
func WithTopic(name string, partitions int32) Option {
	return func(o *options) { o.topics = append(o.topics, topic{name, partitions, nil}) }
}

// WithCompactedTopic is like [WithTopic], but the topic has cleanup.policy=compact. New records are
// not compacted for some minutes; call [Broker.Compact] to compact them at once.
func WithCompactedTopic(name string, partitions int32) Option {
	settings := map[string]string{catalog.CleanupPolicy: "compact"}
	return func(o *options) { o.topics = append(o.topics, topic{name, partitions, settings}) }
}

// WithLimits sets the limits on client requests and connections. Zero fields keep their defaults.
func WithLimits(limits gateway.Limits) Option { return func(o *options) { o.limits = limits } }

// WithFeatureLevel keeps the cluster at a feature level, as if its brokers ran an earlier release.
// The brokers fail to start if the level is below 30, the lowest at which they serve.
func WithFeatureLevel(level id.Level) Option { return func(o *options) { o.level = level } }

// WithLog sets the broker's logger. By default, log output is discarded.
func WithLog(log *slog.Logger) Option { return func(o *options) { o.log = log } }

// WithAdvertisedBrokers advertises every broker of a cluster to Kafka clients, as "troupe serve"
// does, so that they connect directly to leaders and coordinators. By default, a Kafka client sees
// only the broker that it connected to, which forwards its requests.
func WithAdvertisedBrokers() Option { return func(o *options) { o.advertised = true } }

// WithRacks puts the brokers of a cluster into racks, in turn. Consumers with a rack then fetch from
// the replicas there; Kafka clients also need [WithAdvertisedBrokers].
func WithRacks(racks ...string) Option { return func(o *options) { o.racks = racks } }

// Start starts a broker with an empty data directory and returns once it is ready. It fails the
// test if the broker cannot start. The broker is stopped when the test ends.
func Start(t testing.TB, with ...Option) *Broker {
	t.Helper()
	b := newBroker(t.TempDir(), with)
	if err := b.open(); err != nil {
		t.Fatalf("cannot start the broker: %v", err)
	}
	t.Cleanup(func() {
		if err := b.discard(); err != nil {
			t.Errorf("cannot stop the broker: %v", err)
		}
	})
	if err := b.provision(); err != nil {
		t.Fatal(err)
	}
	return b
}

// Open is like [Start] but does not need a [testing.TB], so it can be used in examples and in
// TestMain. The caller must call [Broker.Close] when done.
func Open(with ...Option) (*Broker, error) {
	data, err := os.MkdirTemp("", "troupetest")
	if err != nil {
		return nil, err
	}
	b := newBroker(data, with)
	if err := b.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot start the broker: %w", err), os.RemoveAll(data))
	}
	if err := b.provision(); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// Close stops a broker started by [Open] and removes its data directory.
func (b *Broker) Close() error { return errors.Join(b.discard(), os.RemoveAll(b.data)) }

func newBroker(data string, with []Option) *Broker {
	b := &Broker{options: options{log: slog.New(slog.DiscardHandler)}, data: data}
	for _, option := range with {
		option(&b.options)
	}
	return b
}

// Addr returns the address of the native protocol listener, as host:port.
func (b *Broker) Addr() string { return b.address }

// KafkaAddr returns the address of the Kafka listener, as host:port.
func (b *Broker) KafkaAddr() string { return b.kafka }

// Client returns a client configured for the broker. The client is closed when the test ends.
func (b *Broker) Client(t testing.TB, with ...client.Option) *client.Client {
	t.Helper()
	c, err := client.New(append(b.clientOptions(), with...)...)
	if err != nil {
		t.Fatalf("cannot create a client: %v", err)
	}
	t.Cleanup(c.Close)
	return c
}

// Restart gracefully stops the broker and starts it again with the same data and addresses. Open
// connections are closed, and clients reconnect automatically. It fails the test on error.
func (b *Broker) Restart(t testing.TB) {
	t.Helper()
	if err := b.stop(); err != nil {
		t.Fatalf("cannot stop the broker: %v", err)
	}
	if err := b.start(); err != nil {
		t.Fatalf("cannot restart the broker: %v", err)
	}
}

// open reserves the broker's ports and starts it for the first time.
func (b *Broker) open() error {
	if level := b.options.level; level != 0 && level < catalog.MinLevel {
		return fmt.Errorf("WithFeatureLevel(%d): the level must be at least %d", level, catalog.MinLevel)
	}
	for _, address := range []*string{&b.address, &b.kafka, &b.registryAddress} {
		reserved, release, err := reservePort()
		if err != nil {
			return errors.Join(fmt.Errorf("cannot reserve a port: %w", err), b.discard())
		}
		*address, b.releasePorts = reserved, append(b.releasePorts, release)
	}
	if err := b.start(); err != nil {
		return errors.Join(err, b.discard())
	}
	return nil
}

// discard stops the broker for the last time, and releases its ports.
func (b *Broker) discard() error {
	err := b.stop()
	for _, release := range b.releasePorts {
		err = errors.Join(err, release())
	}
	b.releasePorts = nil
	return err
}

// start opens the listeners and the data directory, and starts the node. A new cluster takes its
// first broker's id, as in cmd/troupe.
func (b *Broker) start() (err error) {
	if b.security == nil {
		if b.security, err = newSecurity(b.options); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), startStopTimeout)
	defer cancel()
	all, err := listen(ctx, b.address, b.kafka, b.registryAddress)
	if err != nil {
		return err
	}
	listener, kafkaListener, registryListener := all[0], all[1], all[2]
	release := func() {}
	defer func() {
		if err != nil {
			release()
			err = errors.Join(err, listener.Close(), kafkaListener.Close(), registryListener.Close())
		}
	}()
	directory, err := directory.OpenDirectory(b.data, b.logOptions())
	if err != nil {
		return err
	}
	advertised := b.advertise(kafkaListener)
	identity := directory.Identity()
	cluster := cmp.Or(identity.Cluster, id.Cluster(identity.Node))
	b.identity = identity.Node
	o := actors.Options{
		Cluster:     cluster,
		Epoch:       identity.Epoch,
		Node:        identity.Node,
		Incarnation: identity.Incarnation,
		Gateway:     listener.Addr().String(),
		Kafka:       advertised.Here,
		KafkaSetup:  advertised.Setup,
		Version:     "troupetest",
		Bootstrap:   identity.Cluster == 0,
		Level:       cmp.Or(b.options.level, catalog.NewestLevel),
		Knows:       b.options.level,
		Log:         b.options.log,
	}
	var links actors.Peers
	if c := b.cluster; c != nil {
		cluster = id.Cluster(c.brokers[0].identity)
		o.Cluster, o.Bootstrap = cluster, o.Bootstrap && b.founder
		o.Members, links = c, peers{c, identity.Node}
	}
	o.Seams, release = actors.RealSeams(directory, syncs, links)
	node, err := actors.NewNode(b.options.withTiering(o))
	if err != nil {
		return errors.Join(err, directory.Close())
	}
	if b.cluster != nil {
		b.cluster.join(membership.Member{
			Node: identity.Node, Incarnation: identity.Incarnation, Cluster: cluster, Gateway: o.Gateway, Version: o.Version,
			Catalog: b.founder, Alive: true, Level: o.Level, Rack: b.rack,
		}, node)
	}
	if err := errors.Join(node.Run(ctx), directory.SetCluster(cluster, identity.Epoch)); err != nil {
		return errors.Join(err, node.Shutdown(ctx), directory.Close())
	}
	b.address, b.kafka = listener.Addr().String(), kafkaListener.Addr().String()
	b.registryAddress = registryListener.Addr().String()
	b.directory, b.node, b.release = directory, node, release
	b.serve(listener, kafkaListener, advertised)
	b.serveRegistry(registryListener)
	return nil
}

// listen opens a listener for each address, or none.
func listen(ctx context.Context, addresses ...string) (all []net.Listener, err error) {
	for _, address := range addresses {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err != nil {
			for _, opened := range all {
				err = errors.Join(err, opened.Close())
			}
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}

func (b *Broker) logOptions() directory.Options {
	return directory.Options{
		Syncs: syncs, Random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Measure: b.space, SegmentBytes: b.options.segmentBytes,
	}
}

// serve accepts the clients of both protocols in the background.
func (b *Broker) serve(listener, kafkaListener net.Listener, advertised kafka.Advertised) {
	b.inside = clientBroker{b.node.Router(), admin.New(b.node.Router()), registry.New(b.node.Router(), nil, b.options.log)}
	b.server = gateway.NewServer(b.inside, b.options.limits, b.options.log)
	b.served = make(chan error, 2)
	nativeProtocol := native.Protocol{Limits: b.options.limits}
	go func() { b.served <- b.server.Serve(b.security.guard(listener, nativeProtocol)) }()
	sessions := kafka.NewFetchSessions(b.options.limits, rand.Uint64)
	kafkaProtocol := kafka.Protocol{Numbers: advertised, CreatesTopics: true, FetchSessions: sessions}
	kafkaProtocol.ShareSessions = kafka.NewShareSessions(b.options.limits, rand.Uint64)
	go func() { b.served <- b.server.Serve(b.security.guard(kafkaListener, kafkaProtocol)) }()
}

// advertise returns how the broker presents the cluster to the Kafka clients of a listener.
func (b *Broker) advertise(l net.Listener) kafka.Advertised {
	at := l.Addr().(*net.TCPAddr)
	setup := catalog.KafkaSetup{Addressing: catalog.AddressingSingle, Machine: at.IP.String()}
	if b.options.advertised {
		setup.Addressing = catalog.AddressingAuto
	}
	return kafka.Advertised{Here: catalog.Listener{Host: at.IP.String(), Port: uint16(at.Port)}, Setup: setup}
}

// stop transfers leadership, shuts the broker down and closes its data directory. It does nothing
// if the broker is stopped.
func (b *Broker) stop() error {
	if b.node == nil {
		return nil
	}
	handOver, cancel := context.WithTimeout(context.Background(), actors.HandOverTime)
	defer cancel()
	_ = b.node.HandOver(handOver) // after a timeout the other brokers hold elections
	ctx, cancel := context.WithTimeout(context.Background(), startStopTimeout)
	defer cancel()
	b.closeRegistry()
	err := errors.Join(b.server.Close(ctx), b.node.Shutdown(ctx))
	if b.cluster != nil {
		b.cluster.leave(b.identity)
	}
	return errors.Join(err, b.close())
}

// kill stops the broker as if its process had been killed: it closes the connections without
// waiting for pending requests.
func (b *Broker) kill() error {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	b.closeRegistry()
	_ = b.server.Close(now) // the error only says that it did not wait
	ctx, cancel := context.WithTimeout(context.Background(), startStopTimeout)
	defer cancel()
	return errors.Join(b.node.Shutdown(ctx), b.close())
}

func (b *Broker) close() error {
	b.release()
	err := b.directory.Close()
	for range cap(b.served) {
		if served := <-b.served; !errors.Is(served, gateway.ErrServerClosed) {
			err = errors.Join(err, served)
		}
	}
	b.node = nil
	return err
}

// provision sets the bucket, and creates the topics and users in the options.
func (b *Broker) provision() error {
	ctx, cancel := context.WithTimeout(context.Background(), startStopTimeout)
	defer cancel()
	if err := b.setBucket(ctx); err != nil || len(b.options.topics)+len(b.options.users) == 0 {
		return err
	}
	c, err := client.New(b.clientOptions()...)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, t := range b.options.topics {
		if _, err := c.CreateTopic(ctx, t.name, t.partitions, t.settings); err != nil {
			return err
		}
	}
	return b.createUsers(ctx, c)
}
