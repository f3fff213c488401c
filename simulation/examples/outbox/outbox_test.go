package outbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	_ "modernc.org/sqlite"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

const (
	tables      = "CREATE TABLE orders (id); CREATE TABLE outbox (id); CREATE TABLE billed (id)"
	insertOrder = "INSERT INTO orders VALUES (?)"
	insertEvent = "INSERT INTO outbox VALUES (?)"
)

func TestOutbox(t *testing.T) {
	testOutbox(t, func(db database, order string) error { return db.transact(order, insertOrder, insertEvent) })
}

// testOutbox requires that every order in the database is billed.
func testOutbox(t *testing.T, store func(db database, order string) error) {
	simtest.Run(t, fixture.Cluster, func(s *simtest.Sim) error {
		db := fixture.Must(sql.Open("sqlite", ":memory:"))
		db.SetMaxOpenConns(1) // each connection would have its own database
		s.Cleanup(func() { db.Close() })
		fixture.Must(db.Exec(tables))

		s.Service("api", func(p *simtest.Process) {
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if err := store(database{db, p}, r.FormValue("id")); err != nil {
					http.Error(w, err.Error(), http.StatusInternalServerError)
				}
			})}
			go server.Serve(fixture.Must(p.Listen(":80")))
			defer server.Shutdown(context.Background())
			relay(p, database{db, p})
		})
		s.Service("billing", func(p *simtest.Process) { bill(p, database{db, p}) })
		s.Go("customer", func(p *simtest.Process) {
			c := p.HTTPClient()
			fixture.Place(p, func(order []byte) {
				if resp, err := c.Post("http://api/orders?id="+string(order), "", nil); err == nil {
					resp.Body.Close()
				}
			})
		})
		s.Faults(fixture.Length)
		return s.Eventually(fixture.Recovery, func() error {
			var order string
			err := db.QueryRow("SELECT id FROM orders EXCEPT SELECT id FROM billed").Scan(&order)
			if errors.Is(err, sql.ErrNoRows) {
				return nil
			}
			return errors.Join(fmt.Errorf("order %s was never billed", order), err)
		})
	})
}

// database is one process's access to the database.
type database struct {
	*sql.DB
	process *simtest.Process
}

// transact executes statements atomically. Only the commit is an effect, so a crashed process rolls back.
func (db database) transact(order string, statements ...string) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, statement := range statements {
		if _, err := tx.Exec(statement, order); err != nil {
			return err
		}
	}
	err = sql.ErrConnDone
	db.process.Effect(fmt.Sprint(statements, " for order ", order), func() { err = tx.Commit() })
	return err
}

// relay publishes the outbox until the process ends.
func relay(p *simtest.Process, db database) {
	c := fixture.Must(kgo.NewClient(fixture.Options(p)...))
	context.AfterFunc(p.Context(), c.Close)
	for p.Context().Err() == nil {
		var order string
		if db.QueryRow("SELECT id FROM outbox LIMIT 1").Scan(&order) != nil ||
			c.ProduceSync(p.Context(), &kgo.Record{Topic: "orders", Key: []byte(order)}).FirstErr() != nil ||
			db.transact(order, "DELETE FROM outbox WHERE id = ?") != nil {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func bill(p *simtest.Process, db database) {
	c := fixture.Must(kgo.NewClient(fixture.MemberOptions(p, kgo.AutoCommitMarks())...))
	defer c.Close()
	for p.Context().Err() == nil {
		for _, r := range c.PollFetches(p.Context()).Records() {
			if db.transact(string(r.Key), "INSERT INTO billed VALUES (?)") != nil {
				return
			}
			p.Processed(r.Topic, r.Partition, r.Offset)
			c.MarkCommitRecords(r)
		}
	}
}
