package keys

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/tools/task"
)

const (
	plainAppends       = "Unconditional appends/s, no index"
	conditionalAppends = "Conditional appends/s"
	idempotentAppends  = "Conditional appends/s, with Idempotency-Key"
	natsAppends        = "Conditional appends/s, NATS JetStream"
)

// appenders is a set of writers. Each has its own connection and key, and appends one record per call.
type appenders struct {
	name    string
	writers []func(context.Context) error
}

func (r *run) appendsRow(ctx context.Context) error {
	return r.withCluster(ctx, "appends", r.troupe, func(c *cluster) (err error) {
		var (
			all       []appenders
			conflicts atomic.Int64
		)
		for i, name := range []string{plainAppends, conditionalAppends, idempotentAppends} {
			t := topic{"appends" + strconv.Itoa(i), r.partitions, name != plainAppends}
			if err := c.create(ctx, t); err != nil {
				return err
			}
			conns, closeAll := c.connect(r.writers)
			defer closeAll()
			a := appenders{name: name}
			for n, conn := range conns {
				w := &writer{conn: conn, topic: t, key: string(appendKey(nil, n)), value: randomValue(valueBytes),
					withID: name == idempotentAppends, conflicts: &conflicts}
				a.writers = append(a.writers, w.append)
			}
			all = append(all, a)
		}
		if _, missing := os.Stat(r.nats); missing == nil {
			j := &jetStream{binary: r.nats}
			defer func() { err = errors.Join(err, j.close()) }()
			a, err := j.start(ctx, r)
			if err != nil {
				return err
			}
			all = append(all, a)
		}
		if err := r.measureAppends(ctx, all); err != nil {
			return err
		}
		r.showValue("False conflicts, all rounds", "%.0f", float64(conflicts.Load()), atMost(0))
		r.show(plainAppends, "%.0f", bound{})
		for _, name := range []string{conditionalAppends, idempotentAppends} {
			r.show(name, "%.0f", bound{})
			r.showRatio(name+" ÷ unconditional", name, plainAppends, atLeast(0.6))
		}
		if r.Rounds[natsAppends] == nil {
			r.showAbsent(natsAppends, "no "+r.nats)
		} else {
			r.show(natsAppends, "%.0f", bound{})
		}
		return nil
	})
}

func (r *run) measureAppends(ctx context.Context, all []appenders) error {
	for round, order := range rig.Rounds(r.rounds+1, all) {
		for _, a := range order {
			var done atomic.Int64
			began := time.Now()
			if err := task.Each(ctx, a.writers, len(a.writers), func(ctx context.Context, write func(context.Context) error) error {
				for ; time.Since(began) < r.duration && ctx.Err() == nil; done.Add(1) {
					if err := write(ctx); err != nil {
						return err
					}
				}
				return ctx.Err()
			}); err != nil {
				return err
			}
			if round > 1 { // the first warms up
				r.record(a.name, float64(done.Load())/time.Since(began).Seconds())
			}
		}
	}
	return nil
}

// writer is the only one that appends to its key, so every conflict is false. It uses conditions if the topic has
// an index.
type writer struct {
	conn      *connection
	topic     topic
	key       string
	value     []byte
	version   string // empty while the key is new
	withID    bool
	conflicts *atomic.Int64
}

func (w *writer) append(ctx context.Context) error {
	if !w.topic.indexed {
		return w.conn.expect(http.MethodPost, "/v1/topics/"+w.topic.name+"/records?key="+w.key, "", w.value)
	}
	path, header := keyPath(w.topic, w.key)+"/records", "If-Match: "+w.version+"\r\n"
	if w.version == "" {
		header = "If-None-Match: *\r\n"
	}
	if w.withID {
		header += "Idempotency-Key: " + w.key + "-after-" + w.version + "\r\n"
	}
	const maxConflicts = 100 // in a row
	for conflicts := 0; ; conflicts++ {
		switch status, err := w.conn.do(http.MethodPost, path, header, w.value); {
		case err != nil:
			return err
		case status == http.StatusOK:
			return w.advance(path)
		case status != http.StatusPreconditionFailed || conflicts == maxConflicts || ctx.Err() != nil:
			return w.conn.unexpected(path, status)
		}
		w.conflicts.Add(1)
	}
}

// advance takes the version from a successful response. A duplicate would return the previous one.
func (w *writer) advance(path string) error {
	version, err := w.conn.version()
	if err == nil && version == w.version {
		return w.conn.unexpected(path, http.StatusOK)
	}
	w.version = version
	return err
}
