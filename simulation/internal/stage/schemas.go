package stage

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/simulation/internal/hosting"
)

// stageKey finds the stage in the context of a process.
type stageKey struct{}

// A SchemaBroker gives a schema registry that runs as a process its access to the cluster. Any goroutine
// may call its methods.
type SchemaBroker struct {
	stage   *Stage
	host    hosting.SchemaHost
	catalog atomic.Pointer[catalog.State] // as of the last request
}

// NewSchemaBroker takes the context of a process. It waits for a running broker, and returns nil if the
// context ends first.
func NewSchemaBroker(ctx context.Context) *SchemaBroker {
	s := ctx.Value(stageKey{}).(*Stage)
	b := &SchemaBroker{stage: s, host: s.cluster.(hosting.SchemaHost)}
	for ; b.Catalog() == nil; time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			return nil
		}
		b.stage.Post(b.refresh)
	}
	return b
}

func (b *SchemaBroker) refresh() { b.catalog.Store(cmp.Or(b.host.Catalog(), b.Catalog())) }

// Catalog returns a recent catalog.
func (b *SchemaBroker) Catalog() *catalog.State { return b.catalog.Load() }

// Now returns the processes' time.
func (b *SchemaBroker) Now() partitions.Moment {
	return partitions.Moment{Time: id.Timestamp(time.Now().UnixMilli()), Elapsed: time.Since(b.stage.bridge.start)}
}

// Schemas implements exchange.SchemaStore, until the run ends.
func (b *SchemaBroker) Schemas(req schemas.Request, done func(schemas.Response)) {
	b.stage.Post(func() {
		b.refresh()
		b.host.Schemas(req, func(resp schemas.Response) { b.stage.Wake(func() { done(resp) }) })
	})
}
