package memory

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
)

// schemaBodies register Avro schemas of 20,000 fields. Each has about 700 kB, of the 1 MiB allowed.
var schemaBodies = sync.OnceValue(func() (bodies [16][]byte) {
	fields := make([]string, 20_000)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"field%d","type":"long"}`, i)
	}
	for i := range bodies {
		schema := fmt.Sprintf(`{"type":"record","name":"Wide%d","fields":[%s]}`, i, strings.Join(fields, ","))
		bodies[i] = fmt.Appendf(nil, `{"schema":%q}`, schema)
	}
	return bodies
})

// registryClient registers a large schema, and then lists all schemas.
func registryClient(_ context.Context, b *broker, n int) (step, error) {
	bodies := schemaBodies()
	n %= len(bodies)
	register := request{fmt.Sprintf("%s/subjects/wide-%d/versions", b.Registry, n), bodies[n],
		http.Header{"Content-Type": {"application/vnd.schemaregistry.v1+json"}}}
	return func(ctx context.Context) error {
		if err := b.call(ctx, register, discard); err != nil {
			return err
		}
		return b.call(ctx, request{url: b.Registry + "/schemas"}, discard)
	}, nil
}
