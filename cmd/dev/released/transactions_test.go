package released

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

// releasedCLI runs the commands of a release against a current broker.
type releasedCLI struct {
	t       *testing.T
	program string
	broker  *troupetest.Broker
	client  *client.Client
}

func newReleasedCLI(t *testing.T, r Release) *releasedCLI {
	if os.Getenv(releasedEnv) == "" {
		testenv.Elsewhere(t, "released-programs")
	}
	program, err := r.Program(t.Context())
	if errors.Is(err, ErrAbsent) {
		testenv.Missing(t, "%v", err)
	} else if err != nil {
		t.Fatal(err)
	}
	broker := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	return &releasedCLI{t: t, program: program, broker: broker, client: broker.Client(t)}
}

// run returns the words of a command's output, including any warning about lost records.
func (c *releasedCLI) run(command string) string {
	ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Second)
	defer cancel()
	args := append(strings.Fields(command), "--broker", c.broker.Addr())
	out, err := exec.CommandContext(ctx, c.program, args...).CombinedOutput()
	if err != nil {
		c.t.Errorf("troupe %s: %v", command, err)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func (c *releasedCLI) expect(command, want string) {
	c.t.Helper()
	if got := c.run(command); got != want {
		c.t.Errorf("troupe %s prints %q, want %q", command, got, want)
	}
}

// transact writes a record in a transaction, and calls end to decide its outcome.
func (c *releasedCLI) transact(value string, end func() error) {
	c.t.Helper()
	ctx := c.t.Context()
	var want error
	err := c.client.Transact(ctx, func(tx *client.Tx) error {
		if err := errors.Join(tx.Produce(ctx, &client.Record{Topic: "orders", Value: []byte(value)}), tx.Flush(ctx)); err != nil {
			return err
		}
		want = end()
		return want
	})
	if !errors.Is(err, want) {
		c.t.Fatal(err)
	}
}

func commit() error { return nil }
func abort() error  { return errors.New("on purpose") }

func TestReleasedConsumersReadCommittedRecords(t *testing.T) {
	for _, release := range []Release{Oldest, Level3, Level9, Level15, Level19, Level25, Last} {
		t.Run(fmt.Sprintf("%.7s", release), func(t *testing.T) {
			c := newReleasedCLI(t, release)
			c.transact("aborted", abort)
			c.expect("consume orders --until end", "")
			c.transact("a", commit)
			c.transact("aborted", abort)
			c.transact("b", commit)
			c.expect("consume orders --until end", "a b")
			c.transact("aborted", abort)
			c.transact("c", func() error {
				err := c.client.ProduceSync(t.Context(), &client.Record{Topic: "orders", Value: []byte("plain")})
				for _, command := range []string{"consume orders --until end", "consume orders --from -1h --until end"} {
					got := c.run(command)
					records, _, warned := strings.Cut(got, " warning: newer records were not read: the open transaction")
					warns := release == Level15 || release == Level19 || release == Level25 || release == Last
					if records != "a b" || warned != warns {
						t.Errorf("troupe %s prints %q", command, got)
					}
				}
				return err
			})
			c.expect("consume orders --from 3 --until end", "b c plain")
			c.expect("consume orders --from end --until end", "")
		})
	}
}

func TestReleasedGroupReachesLagZero(t *testing.T) {
	c := newReleasedCLI(t, Level3)
	c.transact("a", commit)
	c.transact("aborted", abort)
	c.transact("b", commit)
	c.transact("aborted", abort)
	if got := c.run("consume orders --group team -n 2"); !strings.HasSuffix(got, "a b") || strings.Contains(got, "lost") {
		t.Errorf("the member prints %q", got)
	}
	if got := c.run("group describe team --output json"); !strings.Contains(strings.ReplaceAll(got, " ", ""), `"lag":0`) {
		t.Errorf("the group is described as %s", got)
	}
}

// await returns the result that a broker passes to a callback.
func await[A any](ask func(done func(A))) A {
	answers := make(chan A, 1)
	ask(func(a A) { answers <- a })
	return <-answers
}

// A member that started at the old offset would repeat the work of the transaction.
func TestReleasedMemberWaitsForPendingOffsets(t *testing.T) {
	c := newReleasedCLI(t, Level3)
	c.transact("processed", commit)
	c.transact("next", commit)
	inside := c.broker.Inside()
	transact := func(q transactions.Request) transactions.Answer {
		a := await(func(done func(transactions.Answer)) { inside.Transact(q, done) })
		if a.Refused() != nil {
			t.Fatal(a.Refused())
		}
		return a
	}
	coordinate := func(q groups.Request) error {
		return await(func(done func(groups.Answer)) { inside.Coordinate(q, done) }).Refused()
	}
	if _, err := c.client.ListTransactions(t.Context()); err != nil { // waits for all coordinators
		t.Fatal(err)
	}
	if _, err := c.client.SetGroupOffsets(t.Context(), "team", map[string]map[int32]id.Offset{"orders": {0: 0}}); err != nil {
		t.Fatal(err)
	}
	writer := transact(&transactions.Init{ID: "x", TimeoutMillis: 60_000, Writer: transactions.NoWriter}).(*transactions.Initialized).Writer
	orders := id.Partition{Topic: inside.Catalog().Topic("orders").ID}
	if err := coordinate(&groups.CommitInTransaction{
		CommitOffsets: groups.CommitOffsets{Group: "team", Epoch: -1, Offsets: []groups.Commit{{Partition: orders, Offset: 1}}},
		Transaction:   partitions.Transactional{ID: "x", Add: true}, Producer: writer.Producer, ProducerEpoch: writer.Epoch,
	}); err != nil {
		t.Fatal(err)
	}
	printed := make(chan string, 1)
	go func() { printed <- c.run("consume orders --group team -n 1") }()
	for range 2 { // long enough for the member's own request to time out, too
		if err := coordinate(&groups.FetchOffsets{Group: "team", All: true}); !errors.Is(err, groups.ErrUnstableOffsets) {
			t.Errorf("while offsets are pending: %v", err)
		}
	}
	transact(&transactions.End{ID: "x", Writer: writer, Commit: true, Bump: true})
	if got := <-printed; !strings.HasSuffix(got, "next") || strings.Contains(got, "processed") {
		t.Errorf("the member prints %q", got)
	}
}
