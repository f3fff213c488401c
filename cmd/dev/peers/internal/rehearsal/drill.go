package rehearsal

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

//go:embed rehearsal_shop.py
var shopProgram []byte

const ordersTopic = "access-orders"

// The orders are numbered. Those below each of these constants exist at the end of its phase.
const (
	ordersBeforeCopy   = 60
	ordersInKafka      = 120
	ordersInStandby    = 180 // when its copy stops
	ordersInProduction = 210 // when it is lost
	ordersInAll        = 240
)

// drillStage moves a shop from Kafka to Troupe, adds a queue, and fails over to a standby that lags. The
// shop uses librdkafka, and franz-go reads the logs.
type drillStage struct {
	*rehearsal
	registry rig.Cluster // a Troupe broker that serves the source's schema registry
	standby  *rehearsal
	follower *launch.Process

	// The shop uses these.
	at          side
	registryURL string

	copied   []string // the records that the standby has
	repeated []string // the jobs that were finished after its copy stopped
	jobs     []string
	schemas  []string // the ID that each run of the producer has used
}

func (r *rehearsal) drill(ctx context.Context) (err error) {
	s := &drillStage{rehearsal: r, registry: rig.Cluster{Directory: r.File("registry")}}
	s.standby = &rehearsal{Secured: &rig.Secured{Troupe: r.Troupe, Directory: r.File("standby"), Password: r.Password}}
	defer func() {
		if s.follower != nil {
			s.follower.Kill()
		}
		err = errors.Join(err, s.registry.Close(), s.standby.close())
	}()
	return inOrder(ctx, s.prepare, s.move, s.checkMove, s.addStandby, s.lag, s.failOver, s.checkFailover)
}

func (s *drillStage) prepare(ctx context.Context) error {
	if _, err := s.Run(ctx, "", s.python, "-c", "import confluent_kafka.schema_registry.protobuf"); err != nil {
		withProtobuf := strings.Replace(rig.PythonPackage, "confluent-kafka", "confluent-kafka[protobuf]", 1)
		if _, err := s.Run(ctx, "", s.python, "-m", "pip", "install", "--quiet", withProtobuf); err != nil {
			return err
		}
	}
	err := errors.Join(os.WriteFile(s.File("shop.py"), shopProgram, 0o600), os.MkdirAll(s.standby.Directory, 0o755),
		s.registry.Start(ctx, withRegistry{launch.Troupe{Binary: s.Troupe}}, 1),
		eventually(ctx, rig.StartTimeout, func() error { return s.createSourceTopic(ctx, ordersTopic, 3) }))
	if err != nil {
		return err
	}
	s.at, s.registryURL = s.source, "http://"+s.registry.Layout[0].HTTP
	return s.order(ctx, 0, ordersBeforeCopy)
}

func (s *drillStage) move(ctx context.Context) (err error) {
	topics, registry := []string{ordersTopic}, "--from-registry="+s.registryURL
	if _, err := s.migrate(ctx, topics, "plan", registry); err != nil {
		return err
	}
	if s.follower, err = s.start(s.migrateArguments(topics, "run", registry)); err != nil {
		return err
	}
	if err := s.order(ctx, ordersBeforeCopy, ordersInKafka); err != nil {
		return err
	}
	if _, err := s.shop(ctx, "book", s.File("books.db"), "77"); err != nil {
		return err
	}
	for _, command := range [][]string{{"verify", registry}, {"cutover", "--fence", "--quiet-period=2s"}} {
		if _, err := s.migrate(ctx, topics, command...); err != nil {
			return err
		}
	}
	s.follower.Kill()
	return errors.Join(s.Admin(ctx, "migrate", "cutover", "--schemas", registry), s.Admin(ctx, "restore", "confirm"))
}

func (s *drillStage) checkMove(ctx context.Context) error {
	before, err := s.readLog(ctx, orders(0, ordersInKafka))
	if err = errors.Join(err, s.kafkas.Close(), s.registry.Close()); err != nil {
		return err
	}
	s.use(s.rehearsal)
	after, err := s.readLog(ctx, orders(0, ordersInKafka))
	if err = errors.Join(err, sameLines("the moved log", before, after)); err != nil {
		return err
	}
	if err := errors.Join(s.order(ctx, ordersInKafka, ordersInStandby), s.book(ctx, ordersInStandby)); err != nil {
		return err
	}
	s.logf("moved %d orders from %d Kafka nodes with their offsets; each was booked once", len(after), s.kafkaNodes)
	return nil
}

// addStandby starts the standby without users, so the shop's login must be copied too.
func (s *drillStage) addStandby(ctx context.Context) (err error) {
	if err := errors.Join(s.Admin(ctx, "queue", "create", "mail", "--topic", ordersTopic), s.standby.startTarget(ctx)); err != nil {
		return err
	}
	from := []string{"--from", s.target.javaFile(migrator), "--from-secret-file", s.File(rig.SecretFile)}
	s.follower, err = s.start(append([]string{
		"migrate", "run", "--broker", s.standby.Gateway, "--secret-file", s.standby.File(rig.SecretFile),
	}, from...))
	if err != nil {
		return err
	}
	if _, err := s.work(ctx, s.rehearsal, "-n", "100"); err != nil {
		return err
	}
	s.use(s.standby)
	err = eventually(ctx, rig.StartTimeout, func() error {
		return s.standby.Admin(ctx, append([]string{"migrate", "verify"}, from...)...)
	})
	if err == nil {
		s.copied, err = s.readLog(ctx, orders(0, ordersInStandby))
	}
	return err
}

func (s *drillStage) lag(ctx context.Context) (err error) {
	s.follower.Kill()
	s.use(s.rehearsal)
	if s.repeated, err = s.work(ctx, s.rehearsal, "-n", "10"); err != nil {
		return err
	}
	return errors.Join(s.order(ctx, ordersInStandby, ordersInProduction, "coupon"), s.book(ctx, ordersInProduction))
}

func (s *drillStage) failOver(ctx context.Context) error {
	if err := errors.Join(s.cluster.Close(), s.standby.Admin(ctx, "migrate", "cutover", "--without-source")); err != nil {
		return err
	}
	s.use(s.standby)
	return s.order(ctx, ordersInProduction, ordersInAll, "gift")
}

func (s *drillStage) checkFailover(ctx context.Context) error {
	survivors := slices.Concat(orders(0, ordersInStandby), orders(ordersInProduction, ordersInAll))
	log, err := s.readLog(ctx, survivors)
	if err != nil {
		return err
	}
	if _, err := s.work(ctx, s.standby, "--until", "drained"); err != nil {
		return err
	}
	if ids := slices.Compact(slices.Sorted(slices.Values(s.schemas))); len(ids) != 3 {
		return fmt.Errorf("three schemas got the IDs %q", s.schemas)
	}
	err = errors.Join(s.book(ctx, ordersInAll), sameLines("the copied log", s.copied, log[:len(s.copied)]),
		sameLines("the queue's jobs", slices.Concat(survivors, s.repeated), s.jobs))
	if err == nil {
		s.logf("failed over: all %d orders were booked once; the log lacks only the %d orders, and the queue repeated only "+
			"the %d jobs, that came after the copy stopped", ordersInAll, ordersInAll-len(log), len(s.repeated))
	}
	return err
}

// use points the shop at a Troupe cluster.
func (s *drillStage) use(site *rehearsal) {
	s.at, s.registryURL = site.target, "https://"+site.cluster.Layout[0].HTTP
}

func (s *drillStage) shop(ctx context.Context, arguments ...string) (string, error) {
	return s.Run(ctx, "", s.python, append([]string{s.File("shop.py"), s.at.librdkafkaFile(), s.registryURL}, arguments...)...)
}

func (s *drillStage) order(ctx context.Context, first, end int, fields ...string) error {
	output, err := s.shop(ctx, append([]string{"order", strconv.Itoa(first), strconv.Itoa(end)}, fields...)...)
	s.schemas = append(s.schemas, schemaLine.FindString(output))
	return err
}

// book resumes the consumer from its database, which must then have each order below end once. It retries
// because the last transaction's markers may still be on their way.
func (s *drillStage) book(ctx context.Context, end int) error {
	return eventually(ctx, rig.StartTimeout/4, func() error {
		output, err := s.shop(ctx, "book", s.File("books.db"), "-1")
		return errors.Join(err, sameLines("the booked orders", orders(0, end), orderLabel.FindAllString(output, -1)))
	})
}

// work runs a worker of the queue, and returns its jobs.
func (s *drillStage) work(ctx context.Context, site *rehearsal, limit ...string) ([]string, error) {
	output, err := s.Run(ctx, "", s.Troupe, slices.Concat([]string{
		"queue", "work", "mail", "--broker", site.Gateway, "--secret-file", site.File(rig.SecretFile),
	}, limit, []string{"--", "cat"})...)
	jobs := orderLabel.FindAllString(output, -1)
	s.jobs = append(s.jobs, jobs...)
	return jobs, err
}

// readLog checks that the log has exactly the wanted orders up to the last one of each partition. It
// returns a line for each, sorted by order.
func (s *drillStage) readLog(ctx context.Context, want []string) (lines []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, rig.ClientTimeout)
	defer cancel()
	c, err := s.at.client(kgo.ConsumeTopics(ordersTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var got []string
	for err == nil && slices.ContainsFunc(want, func(order string) bool { return !slices.Contains(got, order) }) {
		fetches := c.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			label := string(orderLabel.Find(r.Value))
			got = append(got, label)
			lines = append(lines, fmt.Sprintf("%s %d/%d %d %x", label, r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Value))
		}
		err = fetches.Err()
	}
	slices.Sort(lines)
	return lines, errors.Join(err, sameLines("the log in "+s.at.name, want, got))
}

var (
	orderLabel = regexp.MustCompile(`order-\d{4}`)
	schemaLine = regexp.MustCompile(`(?m)^schema \d+$`)
)

func orders(first, end int) (labels []string) {
	for n := first; n < end; n++ {
		labels = append(labels, fmt.Sprintf("order-%04d", n))
	}
	return labels
}

// start starts a troupe command in the background.
func (s *drillStage) start(arguments []string) (*launch.Process, error) {
	return launch.Start(exec.Command(s.Troupe, arguments...), s.File("run-from-"+s.at.name+".log"))
}
