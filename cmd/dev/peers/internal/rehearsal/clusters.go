package rehearsal

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

// The users of a rehearsal. Only Kafka is given their ACLs.
const (
	migrator    = "migrator" // has the permissions that docs/operations/MIGRATING.md lists
	application = "app"
)

// side is how clients reach one of the two clusters.
type side struct {
	name, servers, password string
	authority               string // a PEM file
	prefix                  string // of its client files
}

func (s side) javaFile(user string) string { return s.prefix + "-" + user + ".properties" }
func (s side) librdkafkaFile() string      { return s.prefix + "-librdkafka.properties" }

// writeFiles writes the client files. truststore has the lines with which Java trusts the brokers.
func (s side) writeFiles(truststore string) error {
	common := "bootstrap.servers=" + s.servers + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
	err := os.WriteFile(s.librdkafkaFile(), fmt.Appendf(nil, "%ssasl.username=%s\nsasl.password=%s\nssl.ca.location=%s\n",
		common, application, s.password, s.authority), 0o600)
	escaped := strings.ReplaceAll(fmt.Sprintf("%q", s.password), `\`, `\\`) // for JAAS, and again for the file
	for _, user := range []string{migrator, application} {
		err = errors.Join(err, os.WriteFile(s.javaFile(user), fmt.Appendf(nil, "%s%s\nsasl.jaas.config="+
			"org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  username=%q \\\n  password=%s;\n",
			common, truststore, user, escaped), 0o600))
	}
	return err
}

// client returns a client that is logged in as the application.
func (s side) client(options ...kgo.Opt) (*kgo.Client, error) {
	authority, err := os.ReadFile(s.authority)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(s.servers, ",")...),
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.MetadataMinAge(250*time.Millisecond),
		kgo.SASL(scram.Auth{User: application, Pass: s.password}.AsSha512Mechanism()))...)
}

const securedKafkaProperties = `listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s,SASL_SSL://%[3]s
advertised.listeners=PLAINTEXT://%[1]s,SASL_SSL://%[3]s
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
ssl.keystore.location=%[4]s
ssl.keystore.type=PKCS12
ssl.keystore.password=changeit
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
auto.create.topics.enable=false
log.retention.hours=720
log.cleaner.backoff.ms=500
log.cleaner.dedupe.buffer.size=8388608
transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
broker.session.timeout.ms=4000
broker.heartbeat.interval.ms=500
`

var quickJVM = []string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

func (r *rehearsal) startSource(ctx context.Context) error {
	free, err := launch.FreeAddresses(r.kafkaNodes, rig.FirstPort)
	if err != nil {
		return err
	}
	r.source = side{"Kafka", strings.Join(free, ","), r.Password, r.File("kafka.pem"), r.File("kafka")}
	keystore, truststore := r.File("kafka.p12"), r.File("truststore.jks")
	for _, arguments := range [][]string{
		{"-genkeypair", "-keyalg", "EC", "-dname", "CN=kafka", "-ext", "san=ip:127.0.0.1", "-keystore", keystore},
		{"-exportcert", "-rfc", "-file", r.source.authority, "-keystore", keystore},
		{"-importcert", "-noprompt", "-file", r.source.authority, "-storetype", "JKS", "-keystore", truststore},
	} {
		if _, err := r.Run(ctx, "", "keytool", append(arguments, "-alias", "kafka", "-storepass", "changeit")...); err != nil {
			return err
		}
	}
	if err := r.source.writeFiles("ssl.truststore.location=" + truststore + "\nssl.truststore.password=changeit"); err != nil {
		return err
	}
	r.kafkas.Directory = r.File("kafka")
	sys := securedKafka{launch.Kafka{ClassPath: r.jars, JVM: quickJVM, Properties: rig.Properties}, free, keystore}
	if err := r.kafkas.Start(ctx, sys, r.kafkaNodes); err != nil {
		return err
	}
	return r.asSuperUser(func(c *kgo.Client) error { return errors.Join(r.createUsers(ctx, c), createACLs(ctx, c)) })
}

// securedKafka adds a listener with TLS and SCRAM to each node.
type securedKafka struct {
	launch.Kafka
	listeners []string
	keystore  string
}

// Prepare implements launch.System.
func (k securedKafka) Prepare(ctx context.Context, nodes []launch.Broker, i int) error {
	k.Properties += fmt.Sprintf(securedKafkaProperties, nodes[i].Kafka, nodes[i].Peer, k.listeners[i], k.keystore)
	return k.Kafka.Prepare(ctx, nodes, i)
}

// withRegistry serves the schema registry at each broker's HTTP address, in place of the console.
type withRegistry struct{ launch.Troupe }

// Command implements launch.System.
func (t withRegistry) Command(brokers []launch.Broker, i int) *exec.Cmd {
	brokers = slices.Clone(brokers)
	brokers[i].Registry, brokers[i].HTTP = brokers[i].HTTP, ""
	return t.Troupe.Command(brokers, i)
}

func (r *rehearsal) asSuperUser(do func(*kgo.Client) error) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(r.kafkas.Seeds[0]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer c.Close()
	return do(c)
}

func (r *rehearsal) createUsers(ctx context.Context, c *kgo.Client) error {
	var users []kadm.UpsertSCRAM
	for _, user := range []string{migrator, application} {
		users = append(users,
			kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: r.Password})
	}
	altered, err := kadm.NewClient(c).AlterUserSCRAMs(ctx, nil, users)
	return errors.Join(err, altered.Error())
}

func createACLs(ctx context.Context, c *kgo.Client) error {
	req := kmsg.NewPtrCreateACLsRequest()
	add := func(user string, resource kmsg.ACLResourceType, name string, operations ...kmsg.ACLOperation) {
		pattern := kmsg.ACLResourcePatternTypeLiteral
		if prefix, found := strings.CutSuffix(name, "*"); found && prefix != "" {
			name, pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
		}
		for _, operation := range operations {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: resource, ResourceName: name, ResourcePatternType: pattern, Principal: "User:" + user,
				Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	add(migrator, kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationRead, kmsg.ACLOperationDescribeConfigs)
	add(migrator, kmsg.ACLResourceTypeGroup, "*", kmsg.ACLOperationDescribe)
	add(migrator, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAlter, kmsg.ACLOperationDescribeConfigs)
	add(application, kmsg.ACLResourceTypeTopic, "access-*", kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
	add(application, kmsg.ACLResourceTypeTopic, "visits-*", kmsg.ACLOperationAll)
	add(application, kmsg.ACLResourceTypeGroup, "*", kmsg.ACLOperationRead)
	add(application, kmsg.ACLResourceTypeTransactionalId, "*", kmsg.ACLOperationWrite)
	add(application, kmsg.ACLResourceTypeTopic, "access-private", kmsg.ACLOperationRead)
	req.Creations[len(req.Creations)-1].PermissionType = kmsg.ACLPermissionTypeDeny
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, result := range resp.Results {
		err = errors.Join(err, kerr.ErrorForCode(result.ErrorCode))
	}
	return err
}

// createSourceTopic creates a topic in Kafka. settings holds pairs of names and values.
func (r *rehearsal) createSourceTopic(ctx context.Context, name string, partitions int32, settings ...string) error {
	configs := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		configs[pair[0]] = &pair[1]
	}
	return r.asSuperUser(func(c *kgo.Client) error {
		_, err := kadm.NewClient(c).CreateTopic(ctx, partitions, int16(r.kafkaNodes), configs, name)
		return err
	})
}

func (r *rehearsal) startTarget(ctx context.Context, users ...string) error {
	if err := errors.Join(rig.CheckBuilt(r.Troupe), r.SaveOutput(ctx, rig.SecretFile, "secret", "new")); err != nil {
		return err
	}
	r.cluster.Directory = r.File("troupe")
	sys := withRegistry{launch.Troupe{Binary: r.Troupe, Flags: []string{"--secret-file", r.File(rig.SecretFile)}}}
	if err := r.cluster.Start(ctx, sys, 3); err != nil {
		return err
	}
	var native []string
	for _, b := range r.cluster.Layout {
		native = append(native, b.Native)
	}
	r.Gateway = strings.Join(native, ",")
	r.target = side{"Troupe", strings.Join(r.cluster.Seeds, ","), r.Password, r.File(rig.AuthorityFile), r.File("troupe")}
	err := errors.Join(
		os.WriteFile(r.File("password"), []byte(r.Password), 0o600),
		r.SaveOutput(ctx, rig.AuthorityFile, "cert", "authority", "--secret-file", r.File(rig.SecretFile)),
		r.target.writeFiles("ssl.truststore.type=PEM\nssl.truststore.location="+r.target.authority),
		eventually(ctx, rig.StartTimeout, func() error { return r.Admin(ctx, "cluster", "status") }),
	)
	for _, user := range users {
		err = errors.Join(err, r.Admin(ctx, "user", "create", user, "--new-password-file", r.File("password")))
	}
	return err
}

// killBroker kills a broker of the target, and starts it again after a while.
func (r *rehearsal) killBroker(ctx context.Context, i int, down time.Duration) error {
	c := &r.cluster
	c.Brokers[i].Kill()
	if err := idle(ctx, down); err != nil {
		return err
	}
	restarted, err := rig.StartServer(ctx, r.File(fmt.Sprint("troupe/", i)), c.Seeds[i], c.System.Command(c.Layout, i))
	if err == nil {
		c.Brokers[i] = restarted
	}
	return err
}

func (r *rehearsal) killKafka(ctx context.Context) error {
	r.kafkas.Brokers[0].Kill()
	return r.kafkas.StartAgain(ctx, 0)
}
