package tiercheck

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
)

// The results of a Check.
const (
	OK      = "ok"
	Warning = "warning"
	Unknown = "unknown" // the store does not say
	Failed  = "failed"
)

// Check is the result of one test of a bucket.
type Check struct {
	Name   string `json:"name"`
	Result string `json:"result"`
	Detail string `json:"detail,omitempty"`
}

const (
	probeBytes = 256 << 10
	// cleanupTimeout limits the removal of the test objects after an interrupt.
	cleanupTimeout = 10 * time.Second
)

// probe is one run of Bucket.
type probe struct {
	store       objectstore.Prober
	prefix, key string
	content     []byte
}

// Bucket tests a bucket with an object of its own, which it deletes again. It stops if it cannot
// list the bucket or write that object.
func Bucket(ctx context.Context, store objectstore.Prober) []Check {
	p := &probe{store: store, prefix: "check-" + rand.Text() + "/", content: make([]byte, probeBytes)}
	p.key = p.prefix + "object"
	_, _ = rand.Read(p.content) // it never fails
	// Some stores create a missing bucket on the first write, which would hide a wrong name.
	if _, err := store.List(ctx, p.prefix); err != nil {
		return []Check{outcome("list", err)}
	}
	defer func() {
		if ctx.Err() != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
			defer cancel()
			_ = store.Delete(ctx, p.key) // nothing is left to do if that fails
		}
	}()
	checks := []Check{outcome("put", store.Put(ctx, p.key, bytes.NewReader(p.content), probeBytes))}
	if checks[0].Result == Failed {
		return checks
	}
	checks = append(checks, outcome("ranged get", p.get(ctx)), outcome("list", p.list(ctx)),
		outcome("checksum", p.checksum(ctx)), outcome("delete", p.delete(ctx)))
	rules, err := store.LifecycleRules(ctx)
	return append(checks, checkLifecycle(rules, err), p.versioning(ctx, rules))
}

func outcome(name string, err error) Check {
	if err != nil {
		return Check{name, Failed, err.Error()}
	}
	return Check{Name: name, Result: OK}
}

func (p *probe) get(ctx context.Context) error {
	const offset, length = probeBytes / 3, probeBytes / 2
	got, err := download(ctx, p.store, p.key, offset, length)
	if err == nil && !bytes.Equal(got, p.content[offset:offset+length]) {
		return errors.New("the store returned other bytes than were written; check it, and the proxies in front of it")
	}
	return err
}

func (p *probe) list(ctx context.Context) error {
	listed, err := p.store.List(ctx, p.prefix)
	if err == nil && (len(listed) != 1 || listed[0].Key != p.key || listed[0].Size != probeBytes) {
		return errors.New("the listing does not match the object that was just written; the store must list every " +
			"completed write")
	}
	return err
}

// checksum overwrites the object, so that an accepted upload leaves nothing more to delete.
func (p *probe) checksum(ctx context.Context) error {
	rejected, err := p.store.PutCorrupt(ctx, p.key)
	if err == nil && !rejected {
		return errors.New("the store accepted an upload that does not match its checksums, so brokers could delete " +
			"records whose only copy is corrupt")
	}
	return err
}

func (p *probe) delete(ctx context.Context) error {
	if err := p.store.Delete(ctx, p.key); err != nil {
		return err
	}
	switch _, err := download(ctx, p.store, p.key, 0, 1); {
	case err == nil:
		return fmt.Errorf("%v/%s can still be read after it was deleted", p.store, p.key)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	default:
		return err
	}
}

func checkLifecycle(rules []objectstore.LifecycleRule, err error) Check {
	const name = "lifecycle rules"
	var harmful []string
	for _, r := range rules {
		if r.Expires {
			harmful = append(harmful, fmt.Sprintf("rule %q deletes objects, which loses records", r.ID))
		} else if r.Archives {
			harmful = append(harmful, fmt.Sprintf("rule %q archives objects, which makes records unreadable", r.ID))
		}
	}
	if len(harmful) > 0 {
		return Check{name, Warning, strings.Join(harmful, "; ") + "; exempt the prefix, and use the topics' retention instead"}
	}
	if err != nil {
		return Check{name, Unknown, "make sure that no rule expires or archives objects: " + err.Error()}
	}
	return Check{Name: name, Result: OK}
}

func (p *probe) versioning(ctx context.Context, rules []objectstore.LifecycleRule) Check {
	const name = "versioning"
	switch on, err := p.store.Versioned(ctx); {
	case err != nil:
		return Check{name, Unknown, err.Error()}
	case !on:
		return Check{Name: name, Result: OK}
	case slices.ContainsFunc(rules, func(r objectstore.LifecycleRule) bool { return r.ExpiresVersions }):
		return Check{name, OK, "versioning is on, and a rule expires noncurrent versions"}
	}
	return Check{name, Warning, "versioning is on, so deleted records stay in the bucket and use space; add a rule " +
		"that expires noncurrent versions"}
}

// download returns a range of an object, or as much of it as exists.
func download(ctx context.Context, store objectstore.Store, key string, offset, length int64) ([]byte, error) {
	body, err := store.ReadRange(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}
