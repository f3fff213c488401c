package architecture

import "strings"

// layer states what a folder and its subfolders may import. The longest matching folder applies.
type layer struct {
	folder string
	// imports lists the other folders of this module that it may import.
	imports []string
	// libraries lists the third-party import paths, with their subpackages, that it may import.
	libraries []string
	// tests lists further folders and libraries that its tests may import.
	tests []string
	// banned are packages of the standard library (with everything below them) that it may not import.
	banned []string
	// exempt lists the files to which banned and the statement rules do not apply.
	exempt []string
	// A clockless layer reads no clock and sets no timer. A sequential one has no go or select
	// statement.
	clockless, sequential bool
	// An ordered layer ranges over a map only with a comment that says why the order does not
	// matter.
	ordered bool
	// The packages of a separate layer do not import each other.
	separate bool
}

const (
	raft       = "go.etcd.io/raft/v3"
	protoactor = "github.com/asynkron/protoactor-go"
)

var brokerPackages = []string{
	"partitions", "partitions/replica", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/compaction", "partitions/excerpt", "partitions/groups", "partitions/keyindex", "partitions/queues", "partitions/schemas", "partitions/transactions", "partitions/sizing", "partitions/sorted", "partitions/tier", "wal", "wal/directory", "membership", "actors", "actors/admin",
	"gateway", "gateway/access", "gateway/exchange", "gateway/kafka", "gateway/native", "gateway/protocol", "gateway/client", "gateway/troupetest",
}

// commands has one package for each group of troupe's commands.
const commands = "cmd/troupe/internal/command"

var commandImports = []string{
	"actors", "actors/remote", "cmd/troupe/accesslog", "cmd/troupe/backup", "cmd/troupe/bench",
	"cmd/troupe/bench/experiment", "cmd/troupe/broker", "gateway/charset", "cmd/troupe/config",
	"gateway/tools/health", "cmd/troupe/internal/cli", "cmd/troupe/internal/clientconfig", "gateway/tools/clienttext",
	"cmd/troupe/internal/delivery", "cmd/troupe/internal/migrate", "gateway/tools/mirror",
	"cmd/troupe/internal/objectstore", "cmd/troupe/internal/offline", "gateway/tools/oidc",
	"gateway/tools/position", "gateway/tools/quotatext", "gateway/tools/recordjson",
	"gateway/tools/recordfilter", "gateway/tools/loss", "gateway/tools/accounts",
	"cmd/troupe/internal/schedule", "gateway/tools/schemaclient", "cmd/troupe/internal/schemacopy",
	"cmd/troupe/internal/tiercheck", "cmd/troupe/local", "cmd/troupe/login", "gateway/tools/rules",
	"cmd/troupe/terminal", "gateway/access", "gateway/certfile", "gateway/client", "gateway/protocol",
	"gateway/schema", "partitions", "partitions/batch", "partitions/catalog", "partitions/groups", "partitions/id",
	"partitions/queues", "partitions/schemas", "partitions/tier", "partitions/transactions", "wal", "wal/directory",
	"cmd/troupe/internal/smallfile", "gateway/tools/hint",
}

var commandLibraries = []string{"github.com/spf13/cobra", "github.com/spf13/pflag", "github.com/dustin/go-humanize"}

var layers = []layer{
	{folder: "partitions", imports: []string{"partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues", "partitions/tier", "partitions/internal/fixed"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	// The Raft core. It lies above the shared types, which never import it.
	{folder: "partitions/replica",
		imports:   []string{"partitions", "partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues", "partitions/tier", "partitions/internal/fixed"},
		libraries: []string{raft, "google.golang.org/protobuf/proto", "google.golang.org/protobuf/runtime/protoiface"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/internal/fixed",
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/id", banned: []string{"os", "net", "sync", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/batch", imports: []string{"partitions/id"},
		libraries: []string{"github.com/twmb/franz-go/pkg/kmsg", "github.com/klauspost/compress", "github.com/pierrec/lz4/v4"},
		banned:    []string{"os", "net", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/catalog", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/queues", "partitions/sorted", "partitions/tier"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		exempt:    []string{"partitions/catalog/rule_host.go"}, // it parses addresses, and connects to none
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/codec", imports: []string{"partitions/id"}, banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/compaction", imports: []string{"partitions/id", "partitions/batch"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/excerpt", imports: []string{"partitions/id", "partitions/batch", "partitions/queues"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/keyindex", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/codec", "partitions/compaction"},
		libraries: []string{"github.com/cespare/xxhash/v2"}, banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/groups", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/internal/proposals", "partitions/queues"},
		tests:     []string{"partitions/sorted"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/internal/proposals", imports: []string{"partitions", "partitions/batch"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/queues", imports: []string{"partitions/id", "partitions/batch", "partitions/codec"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/schemas", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/internal/proposals"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/transactions", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/internal/proposals"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/sizing", banned: []string{"os", "net", "runtime", "syscall"}, clockless: true, sequential: true},
	{folder: "partitions/sorted", banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "partitions/tier", imports: []string{"partitions/id", "partitions/batch", "partitions/compaction"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "wal", imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues", "partitions/tier"},
		tests:     []string{"partitions/replica", "wal/directory", "wal/internal/offline"},
		libraries: []string{"github.com/tidwall/wal", "golang.org/x/sys/unix"}, banned: []string{"net", "crypto/rand"},
		clockless: true, sequential: true},
	// The data directory lies above the log, which never imports it.
	{folder: "wal/directory", imports: []string{"wal", "wal/internal/offline", "partitions", "partitions/id"},
		libraries: []string{"golang.org/x/sys/unix"}, banned: []string{"net", "crypto/rand"}, clockless: true, sequential: true},
	// A repair replays transactions as a replica does.
	{folder: "wal/internal/offline",
		imports: []string{"wal", "partitions", "partitions/replica", "partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues", "partitions/tier"},
		tests:   []string{"golang.org/x/sys/unix"},
		banned:  []string{"net", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "membership", imports: []string{"partitions/id"}, libraries: []string{"github.com/hashicorp/serf", "github.com/hashicorp/memberlist", "github.com/hashicorp/go-msgpack", "github.com/cespare/xxhash/v2"}},
	{folder: "actors",
		imports:   []string{"actors/internal/capacity", "actors/internal/delta", "actors/internal/demotion", "actors/planner", "partitions", "partitions/replica", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/compaction", "partitions/excerpt", "partitions/groups", "partitions/keyindex", "partitions/queues", "partitions/schemas", "partitions/transactions", "partitions/sizing", "partitions/sorted", "partitions/tier", "membership"},
		tests:     []string{"actors/admin", "wal", "wal/directory"},
		libraries: []string{protoactor, "github.com/orcaman/concurrent-map"}, banned: []string{"os", "net", "math/rand", "crypto/rand"},
		exempt:    []string{"actors/world.go", "actors/internal/env/clock.go", "actors/internal/env/crew.go", "actors/internal/env/pool.go"},
		clockless: true, sequential: true},
	{folder: "actors/admin", imports: []string{"actors", "actors/planner", "partitions", "partitions/id", "partitions/catalog", "partitions/tier"},
		banned: []string{"os", "net", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "actors/internal/capacity",
		imports:   []string{"actors/planner", "partitions", "partitions/id", "partitions/catalog"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "actors/internal/delta", banned: []string{"os", "net", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "actors/internal/demotion", imports: []string{"partitions", "partitions/id", "partitions/catalog"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "actors/planner", imports: []string{"partitions", "partitions/id", "partitions/catalog", "membership"}, tests: []string{"partitions/groups"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	// It uses real sockets, clocks and goroutines, so the simulator replaces it. Only cmd connects
	// it to actors.
	{folder: "actors/remote", imports: []string{"partitions/id"},
		libraries: []string{"golang.org/x/sys/unix"}},
	// The server receives its protocols. Only its tests, which need one to talk to it, import the native one.
	{folder: "gateway", libraries: []string{"golang.org/x/sys/unix"},
		imports: []string{"partitions", "partitions/catalog", "partitions/sizing", "gateway/access", "gateway/protocol", "gateway/exchange", "gateway/internal/activity", "gateway/internal/handover", "gateway/internal/httpport", "gateway/internal/quota"},
		tests:   []string{"gateway/native", "partitions/batch", "partitions/id"}},
	{folder: "gateway/native", libraries: []string{"github.com/twmb/franz-go/pkg/kmsg"},
		imports: []string{"gateway/aclrule", "partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/groups", "partitions/keyindex", "gateway/internal/keyed", "partitions/queues", "partitions/transactions", "gateway/access", "gateway/protocol", "gateway/exchange", "gateway/internal/degraded", "gateway/internal/activity", "gateway/internal/fanout", "gateway/internal/handover", "gateway/internal/quota"},
		banned:  []string{"os"}, clockless: true},
	{folder: "gateway/internal/keyed", imports: []string{"partitions", "partitions/id", "partitions/catalog", "partitions/keyindex"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/internal/fanout", imports: []string{"gateway/exchange"}},
	{folder: "gateway/internal/handover",
		imports: []string{"gateway/exchange", "gateway/internal/activity", "gateway/internal/fanout", "gateway/protocol", "partitions", "partitions/catalog", "partitions/groups", "partitions/id"}},
	{folder: "gateway/internal/httpport", imports: []string{"gateway/access", "partitions", "partitions/catalog"}, banned: []string{"os"}},
	{folder: "gateway/internal/degraded", imports: []string{"partitions", "partitions/id", "partitions/catalog"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/internal/activity", imports: []string{"gateway/protocol", "partitions/batch", "partitions/catalog", "partitions/id"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/internal/quota", imports: []string{"partitions", "partitions/catalog"}, banned: []string{"os", "net"}, clockless: true, sequential: true},
	// It parses addresses, in one file, and connects to none.
	{folder: "gateway/access", imports: []string{"partitions", "partitions/id", "partitions/catalog", "partitions/schemas", "partitions/sizing", "partitions/sorted"}, libraries: []string{"github.com/xdg-go/scram", "github.com/go-jose/go-jose/v4"},
		banned: []string{"os", "net"}, exempt: []string{"gateway/access/failures.go"}, clockless: true},
	{folder: "gateway/aclrule", imports: []string{"gateway/protocol", "partitions/catalog"}, banned: []string{"os", "net"}, clockless: true},
	{folder: "gateway/certfile", banned: []string{"net", "os/exec"}, clockless: true, sequential: true},
	{folder: "gateway/exchange",
		imports: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/excerpt", "partitions/groups", "partitions/keyindex", "partitions/queues", "partitions/schemas", "partitions/transactions", "gateway/access", "gateway/internal/activity", "gateway/internal/keyed", "gateway/internal/quota", "gateway/protocol", "gateway/schema/wire"},
		banned:  []string{"os", "net"}, clockless: true},
	{folder: "gateway/kafka",
		imports:   []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/groups", "partitions/queues", "partitions/transactions", "gateway/access", "gateway/protocol", "gateway/exchange", "gateway/internal/degraded", "gateway/internal/quota"},
		libraries: []string{"github.com/twmb/franz-go/pkg/kmsg"}, tests: []string{"gateway/internal/activity", "gateway/troupetest", "partitions/keyindex", "github.com/go-jose/go-jose/v4"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/kafka/answers", tests: []string{"gateway/exchange", "gateway/protocol", "gateway/troupetest", "partitions/id", "partitions/batch", "github.com/twmb/franz-go"}},
	// It reads no file and opens no connection. Only the loader of $ref uses net/url.
	{folder: "gateway/schema", banned: []string{"os", "net", "math/rand", "crypto/rand"},
		libraries: []string{"github.com/bufbuild/protocompile", "github.com/jhump/protoreflect/v2/protoprint",
			"github.com/santhosh-tekuri/jsonschema/v6", "google.golang.org/protobuf"},
		tests:  []string{"github.com/twmb/avro"},
		exempt: []string{"gateway/schema/internal/jsonschema/parse.go"}, clockless: true, sequential: true},
	{folder: "gateway/schema/wire", banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/registry",
		imports: []string{"gateway/charset", "gateway/access", "gateway/exchange", "gateway/internal/httpport", "gateway/schema", "partitions", "partitions/catalog", "partitions/id", "partitions/schemas", "partitions/sizing"},
		tests:   []string{"gateway/client", "gateway/protocol", "gateway/troupetest", "github.com/twmb/franz-go"}, banned: []string{"os"}},
	{folder: "gateway/protocol", imports: []string{"partitions/id", "partitions/batch"},
		libraries: []string{"github.com/vmihailenco/msgpack/v5"}, banned: []string{"os", "net"}},
	{folder: "gateway/client", imports: []string{"gateway/charset", "gateway/certfile", "gateway/protocol", "partitions/id", "partitions/batch"}, libraries: []string{"github.com/xdg-go/scram", "golang.org/x/oauth2"},
		tests: []string{"gateway/troupetest", "cmd/troupe/accesslog"}},
	{folder: "gateway/troupetest", imports: append([]string{"actors/remote", "gateway/registry"}, brokerPackages...), tests: []string{"simulation/leaks", "github.com/twmb/franz-go"}},
	{folder: "simulation", imports: append([]string{"simulation/internal/hosting", "simulation/oracle", "simulation/timeline", "gateway/charset"}, brokerPackages...),
		libraries: []string{protoactor + "/actor", protoactor + "/mailbox", "github.com/twmb/franz-go/pkg/kmsg"}, tests: []string{"simulation/leaks", "simulation/internal/appcheck"},
		banned: []string{"net"}, exempt: []string{"simulation/memory.go"}, clockless: true, sequential: true},
	// It only formats and compares text, for tests of what processes print.
	{folder: "simulation/leaks", banned: []string{"os", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "simulation/internal/appcheck", imports: append([]string{"simulation/timeline"}, brokerPackages...),
		libraries: []string{"github.com/cespare/xxhash/v2", "github.com/twmb/franz-go/pkg/kmsg"},
		tests:     []string{"simulation", "simulation/internal/hosting", "simulation/simtest"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "simulation/serve", tests: []string{"github.com/twmb/franz-go"},
		imports: []string{"simulation", "simulation/internal/appcheck", "simulation/internal/hosting", "simulation/internal/stage", "simulation/timeline"}},
	{folder: testEnv},
	{folder: "simulation/internal/overlay", banned: []string{"net"}, clockless: true, sequential: true},
	// A separate module, which sees Troupe as an application does.
	{folder: "simulation/examples", imports: []string{"gateway/client", "simulation/simtest", "simulation/simtest/simregistry"},
		libraries: []string{"example.com/shop", "github.com/twmb/franz-go", "github.com/IBM/sarama", "github.com/rcrowley/go-metrics", "github.com/segmentio/kafka-go",
			"github.com/ThreeDotsLabs", "github.com/google/uuid", "modernc.org/sqlite"}},
	// It only formats events, and knows nothing of the simulator.
	{folder: "simulation/timeline", banned: []string{"net", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "simulation/internal/hosting", imports: []string{"gateway/exchange", "gateway/protocol", "partitions/catalog", "partitions/id",
		"partitions/schemas", "simulation/oracle", "simulation/timeline"},
		banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	// These two run an application's goroutines and connections beside the sequential simulator.
	{folder: "simulation/internal/stage",
		imports: []string{"gateway/exchange", "gateway/protocol", "partitions", "partitions/catalog", "partitions/id", "partitions/schemas",
			"simulation", "simulation/internal/appcheck", "simulation/internal/hosting", "simulation/timeline"}},
	{folder: "simulation/simtest/simregistry", tests: []string{"github.com/twmb/franz-go"},
		imports: []string{"gateway/access", "gateway/registry", "simulation/internal/stage", "simulation/simtest"}},
	{folder: "simulation/simtest",
		imports: []string{"gateway/charset", "partitions/catalog", "simulation", "simulation/internal/appcheck", "simulation/internal/hosting",
			"simulation/internal/overlay", "simulation/internal/stage", "simulation/timeline"},
		tests: []string{"gateway/client", "partitions/batch", "github.com/twmb/franz-go/pkg/kmsg"}},
	{folder: "simulation/oracle", imports: []string{"partitions/id", "partitions/queues", "gateway/protocol"}, libraries: []string{"github.com/anishathalye/porcupine"},
		banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "simulation/real", imports: append([]string{"simulation", "simulation/leaks", "simulation/oracle", "simulation/seaweed", "simulation/timeline", "actors/remote"}, brokerPackages...),
		libraries: []string{"github.com/twmb/franz-go", "golang.org/x/sys/unix"}, tests: []string{"cmd/dev/released"}},
	{folder: "simulation/seaweed"},
	{folder: "cmd/troupe", imports: append([]string{"cmd/internal/manual", commands}, commandImports...), libraries: commandLibraries,
		tests: []string{"partitions/replica", "simulation/browsertest", "cmd/troupe/internal/objectstore/s3test", "gateway/tools/oidctest", "cmd/dev/released", "cmd/dev/released/kafkaview", "gateway/troupetest", "simulation/leaks", "github.com/twmb/franz-go", "go.yaml.in/yaml/v3", "golang.org/x/sys/unix", "go.opentelemetry.io/proto/otlp", "google.golang.org/protobuf/proto"}},
	{folder: commands, imports: commandImports, libraries: commandLibraries, tests: []string{"gateway/troupetest"}, separate: true},
	{folder: "cmd/troupe/internal/cli", imports: commandImports, libraries: commandLibraries},
	{folder: "cmd/troupe/internal/delivery", imports: []string{"gateway/client", "partitions/id"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/internal/offline", imports: append([]string{"cmd/troupe/broker", "cmd/troupe/terminal"}, brokerPackages...), banned: []string{"net"}},
	{folder: "cmd/troupe/accesslog", banned: []string{"os", "net"}},
	{folder: "cmd/troupe/backup", imports: []string{"gateway/tools/health", "gateway/aclrule", "cmd/troupe/internal/objectstore", "gateway/tools/schemaclient", "gateway/access", "partitions/catalog", "gateway/schema/wire", "gateway/client", "gateway/protocol", "partitions/batch", "partitions/id", "wal"},
		tests: []string{"cmd/troupe/internal/objectstore/s3test", "gateway/troupetest", "github.com/twmb/franz-go"}},
	{folder: "cmd/troupe/bench", imports: []string{"gateway/client", "gateway/protocol", "partitions/batch", "partitions/id"},
		libraries: []string{"github.com/HdrHistogram/hdrhistogram-go", "github.com/dustin/go-humanize", "github.com/twmb/franz-go/pkg/kmsg", "golang.org/x/sys/unix"},
		tests:     []string{"gateway/troupetest"}},
	{folder: "cmd/troupe/bench/experiment", imports: []string{"cmd/troupe/bench", "cmd/troupe/local", "cmd/troupe/terminal", "gateway/client"},
		libraries: []string{"github.com/dustin/go-humanize"}, tests: []string{"gateway/troupetest"}},
	{folder: "cmd/troupe/broker",
		imports: []string{"cmd/troupe/certificates", "gateway/charset", "cmd/troupe/config", "gateway/console", "gateway/tools/health", "cmd/troupe/internal/certwatch", "cmd/troupe/internal/objectstore", "gateway/tools/oidc", "gateway/rest", "cmd/troupe/internal/tierstore", "cmd/troupe/metrics", "cmd/troupe/terminal",
			"actors", "actors/admin", "actors/remote", "gateway", "gateway/access", "gateway/certfile", "gateway/client", "gateway/exchange", "gateway/kafka", "gateway/native", "gateway/protocol", "gateway/registry", "membership", "partitions", "partitions/catalog", "partitions/id", "partitions/sizing", "partitions/tier", "partitions/transactions", "wal", "wal/directory"},
		libraries: []string{"github.com/KimMachineGun/automemlimit/memlimit", "go.opentelemetry.io/otel"}},
	{folder: "cmd/troupe/certificates", imports: []string{"cmd/troupe/internal/certwatch", "actors/remote", "gateway/certfile"}},
	{folder: "gateway/charset", libraries: []string{"golang.org/x/text"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/config", imports: []string{"cmd/troupe/internal/smallfile", "gateway/charset", "cmd/troupe/internal/objectstore", "cmd/troupe/internal/yamltext", "gateway", "partitions/catalog", "partitions/sizing"},
		libraries: []string{"go.yaml.in/yaml/v3", "github.com/dustin/go-humanize"}, banned: []string{"os/exec", "net/http"}},
	{folder: "gateway/tools/hostcheck"},
	{folder: "gateway/tools/origin", imports: []string{"partitions/id"},
		tests: []string{"gateway/troupetest", "github.com/twmb/franz-go"}},
	{folder: "gateway/tools/inprocess", imports: []string{"gateway", "gateway/exchange", "gateway/native", "gateway/protocol"}},
	{folder: "gateway/rest",
		imports: []string{"gateway/tools/task", "gateway/tools/hostcheck", "gateway/tools/inprocess", "gateway/tools/position",
			"gateway/tools/recordjson", "gateway/tools/schemaclient", "gateway", "gateway/access", "gateway/charset",
			"gateway/client", "gateway/exchange", "gateway/protocol", "gateway/schema", "partitions", "partitions/batch", "partitions/catalog",
			"partitions/id", "partitions/queues", "gateway/tools/origin"},
		tests: []string{"partitions/keyindex", "gateway/tools/oidc", "gateway/tools/oidctest", "gateway/troupetest", "partitions/groups"}},
	{folder: "gateway/console",
		imports: []string{"gateway/tools/task", "gateway/tools/hostcheck", "gateway/tools/inprocess", "gateway/tools/health", "gateway/tools/hint", "gateway/tools/mirror", "gateway/tools/position", "gateway/tools/recordjson", "gateway/tools/rules", "gateway", "gateway/access", "gateway/client", "gateway/exchange", "gateway/protocol", "partitions", "partitions/batch",
			"partitions/catalog", "partitions/groups", "partitions/id", "partitions/schemas", "partitions/transactions",
			"gateway/tools/jsontext", "gateway/tools/recordfilter", "gateway/tools/loss",
			"gateway/tools/clienttext", "gateway/tools/accounts",
			"gateway/tools/quotatext", "gateway/tools/schemaclient", "gateway/schema", "gateway/schema/wire", "gateway/tools/oidc"},
		libraries: []string{"golang.org/x/oauth2"},
		tests:     []string{"gateway/troupetest", "simulation/browsertest", "gateway/tools/oidctest"}, banned: []string{"os"}},
	{folder: "cmd/troupe/internal/clientconfig", imports: []string{"gateway/charset", "gateway/certfile", "gateway/client"}, banned: []string{"os/exec"},
		libraries: []string{"github.com/twmb/franz-go", "github.com/pavlo-v-chernykh/keystore-go/v4", "github.com/youmark/pkcs8",
			"golang.org/x/oauth2", "software.sslmate.com/src/go-pkcs12"}},
	{folder: "cmd/troupe/internal/migrate/compare", imports: []string{"partitions/batch", "partitions/id"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/tools/display", imports: []string{"partitions/id"}, libraries: []string{"github.com/dustin/go-humanize"}, banned: []string{"os", "net"}},
	{folder: "gateway/tools/health", imports: []string{"gateway/tools/display", "gateway/protocol", "partitions", "partitions/catalog", "partitions/id"},
		banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "gateway/tools/mirror", imports: []string{"gateway/protocol", "partitions/catalog", "partitions/id"},
		libraries: []string{"github.com/dustin/go-humanize"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/internal/certwatch", imports: []string{"gateway/certfile"}},
	{folder: "cmd/troupe/internal/smallfile"},
	{folder: "gateway/tools/hint"},
	{folder: "cmd/troupe/internal/objectstore", imports: []string{"gateway/charset", "cmd/troupe/internal/smallfile"},
		libraries: []string{"github.com/minio/minio-go/v7"},
		tests:     []string{"cmd/troupe/internal/objectstore/s3test"}, banned: []string{"os/exec"}},
	{folder: "cmd/troupe/internal/objectstore/s3test", imports: []string{"cmd/troupe/internal/objectstore", "simulation/seaweed", testEnv},
		libraries: []string{"github.com/minio/minio-go/v7"}},
	{folder: "cmd/troupe/internal/tiercheck",
		imports: []string{"cmd/troupe/internal/objectstore", "partitions/compaction", "partitions/id", "partitions/tier"},
		tests:   []string{"cmd/troupe/internal/objectstore/s3test", "partitions/batch"}},
	{folder: "cmd/troupe/internal/tierstore", imports: []string{"cmd/troupe/internal/objectstore", "partitions/tier"},
		tests: []string{"cmd/troupe/internal/objectstore/s3test"}},
	{folder: "gateway/tools/oidc", imports: []string{"gateway/access"}, tests: []string{"gateway/tools/oidctest"}, banned: []string{"os"}},
	{folder: "gateway/tools/oidctest", libraries: []string{"github.com/go-jose/go-jose/v4"}},
	{folder: "gateway/tools/loss", libraries: []string{"github.com/dustin/go-humanize"}, banned: []string{"os", "net"}, clockless: true,
		imports: []string{"gateway/tools/clienttext", "gateway/protocol", "partitions", "partitions/catalog", "partitions/id"}},
	{folder: "gateway/tools/position", imports: []string{"gateway/client", "gateway/protocol", "partitions/id"},
		banned: []string{"os", "net"}, clockless: true},
	{folder: "gateway/tools/clienttext", imports: []string{"gateway/protocol"},
		libraries: []string{"github.com/dustin/go-humanize", "github.com/twmb/franz-go/pkg/kerr"}, banned: []string{"os", "net"}},
	{folder: "gateway/tools/accounts", imports: []string{"gateway/client", "gateway/protocol", "partitions", "partitions/catalog"},
		tests: []string{"gateway/troupetest"}, banned: []string{"os", "net"}},
	{folder: "gateway/tools/quotatext", imports: []string{"partitions", "gateway/protocol", "partitions/catalog"},
		libraries: []string{"github.com/dustin/go-humanize"}, banned: []string{"os", "net"}},
	{folder: "gateway/tools/jsontext", libraries: []string{"github.com/vmihailenco/msgpack/v5"}, banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/tools/recordfilter", banned: []string{"os", "net"}, clockless: true, sequential: true,
		imports: []string{"gateway/tools/jsontext", "gateway/tools/schemaclient", "partitions/batch"}},
	{folder: "gateway/tools/recordjson", imports: []string{"gateway/tools/display", "gateway/client", "gateway/schema"},
		banned: []string{"os", "net"}},
	{folder: "cmd/troupe/internal/schedule", libraries: []string{"github.com/prometheus/client_golang/prometheus"}, banned: []string{"os"}},
	{folder: "gateway/tools/schemaclient", imports: []string{"gateway/tools/task", "gateway/client", "gateway/schema", "gateway/schema/wire"}},
	{folder: "cmd/troupe/internal/schemacopy", imports: []string{"cmd/troupe/internal/clientconfig", "gateway/tools/schemaclient", "gateway/schema"},
		tests: []string{"gateway/client", "gateway/troupetest"}, banned: []string{"os"}},
	{folder: "cmd/troupe/internal/yamltext", libraries: []string{"go.yaml.in/yaml/v3"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/internal/standby", banned: []string{"os", "net"},
		imports: []string{"gateway/tools/mirror", "gateway/client", "gateway/protocol", "partitions/catalog", "partitions/id"}},
	{folder: "cmd/troupe/internal/migrate",
		imports: []string{"gateway/aclrule", "cmd/troupe/internal/migrate/compare", "gateway/tools/quotatext", "cmd/troupe/internal/schemacopy", "gateway/tools/mirror", "gateway/client", "gateway/protocol",
			"cmd/troupe/internal/standby", "partitions", "partitions/groups", "partitions/batch", "partitions/catalog", "partitions/id",
			"gateway/tools/origin"},
		libraries: []string{"github.com/twmb/franz-go", "github.com/prometheus/client_golang/prometheus"},
		tests:     []string{"gateway/troupetest"}, banned: []string{"os"}},
	{folder: "cmd/troupe/local", imports: []string{"cmd/troupe/config", "cmd/troupe/terminal", "gateway/client", "gateway/protocol"}},
	{folder: "cmd/troupe/metrics",
		imports:   []string{"actors", "actors/admin", "gateway", "gateway/exchange", "gateway/kafka", "gateway/native", "gateway/protocol", "membership", "partitions", "partitions/catalog", "partitions/groups", "partitions/queues", "partitions/transactions", "partitions/id"},
		libraries: []string{"github.com/prometheus/client_golang/prometheus", "github.com/prometheus/client_model/go"},
		tests:     []string{"gateway/troupetest", "partitions/batch", "partitions/replica", "simulation/real", "wal", "wal/directory"}},
	{folder: "cmd/troupe/login", imports: []string{"cmd/troupe/internal/smallfile", "partitions", "actors/remote", "gateway/charset", "cmd/troupe/internal/yamltext", "cmd/troupe/terminal", "gateway/certfile", "gateway/client"},
		libraries: []string{"github.com/spf13/pflag", "go.yaml.in/yaml/v3", "golang.org/x/term"}, banned: []string{"os/exec", "net/http"},
		exempt: []string{"cmd/troupe/login/token.go"}},
	{folder: "gateway/tools/rules", imports: []string{"gateway/protocol"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/terminal",
		libraries: []string{"github.com/spf13/cobra", "golang.org/x/sys/unix"}, banned: []string{"net"}},
	{folder: "cmd/troupe-sim", imports: append([]string{"simulation", "simulation/serve", "simulation/oracle", "simulation/real", "cmd/dev/released",
		"simulation/timeline", "simulation/seaweed", "cmd/internal/manual", "gateway/charset", "cmd/troupe/terminal",
	}, brokerPackages...), libraries: []string{"github.com/spf13/cobra", "github.com/spf13/pflag"}},
	{folder: "cmd/dev/packages", libraries: []string{"github.com/google/rpmpack", "golang.org/x/crypto/x509roots/fallback/bundle"}, tests: []string{"cmd/dev/released", "simulation/real"}},
	{folder: "cmd/dev/packages/charttest", tests: []string{"cmd/dev/released", "github.com/twmb/franz-go", "go.yaml.in/yaml/v3"}},
	// A separate module, so that the broker does not depend on its libraries.
	{folder: "cmd/dev/peers", tests: []string{"gateway/troupetest"},
		imports: []string{"cmd/dev/released", "cmd/troupe/accesslog", "cmd/troupe/bench", "gateway/client", "partitions/batch", "partitions/id", "simulation/real", "simulation/seaweed", testEnv},
		libraries: []string{"github.com/nats-io/nats.go", "github.com/minio/minio-go/v7", "github.com/HdrHistogram/hdrhistogram-go", "github.com/twmb/franz-go",
			"github.com/google/pprof/profile", "golang.org/x/sys/unix"}},
	// Also a separate module. It reaches the brokers only through their binaries and Kafka's protocol.
	{folder: "cmd/dev/interop", imports: []string{"simulation/seaweed", testEnv}, libraries: []string{"github.com/twmb/franz-go", "github.com/IBM/sarama", "github.com/segmentio/kafka-go", "golang.org/x/oauth2"}},
	{folder: "cmd/dev/interop/clients/serdes", libraries: []string{"github.com/confluentinc/confluent-kafka-go/v2", "google.golang.org/protobuf"}},
	{folder: "cmd/internal/launch"},
	{folder: "cmd/internal/stats", banned: []string{"os", "net"}},
	{folder: "gateway/tools/task", libraries: []string{"golang.org/x/sync"}, banned: []string{"os", "net"}},
	{folder: "cmd/internal/manual", imports: []string{"cmd/troupe/terminal"}, libraries: []string{"github.com/spf13/cobra", "github.com/spf13/pflag"}},
	{folder: "simulation/browsertest", imports: []string{testEnv}},
	{folder: "cmd/troupe-sim/internal/timelinetest", tests: []string{"simulation/browsertest", "simulation/timeline"}},
	{folder: "cmd/dev/released", tests: append([]string{"cmd/troupe/config", "simulation/seaweed"}, brokerPackages...), banned: []string{"net"}},
	{folder: "cmd/dev/released/directories", imports: []string{"cmd/dev/released", "cmd/dev/released/kafkaview", "simulation/seaweed"},
		libraries: []string{"github.com/twmb/franz-go"}, banned: []string{"net"}},
	{folder: "cmd/dev/released/kafkaview", libraries: []string{"github.com/twmb/franz-go"}},
	{folder: "cmd/dev/volume", libraries: []string{"github.com/hanwen/go-fuse/v2", "golang.org/x/sys/unix"}},
	{folder: "cmd/dev/nightly", imports: []string{testEnv}, banned: []string{"net"}},
	{folder: "cmd/dev/architecture", banned: []string{"net"}},
}

// testEnv is the folder that every test may import.
const testEnv = "simulation/testenv"

// plumbing may be imported by every package under cmd.
var plumbing = []string{"cmd/internal/launch", "cmd/internal/stats", "gateway/tools/task", "gateway/tools/display"}

// testLibraries may be imported by every test.
var testLibraries = []string{"github.com/google/go-cmp", "github.com/cockroachdb/datadriven"}

// topLevel lists what the repository's root may hold.
var topLevel = []string{
	".ci", ".gitignore", "Makefile", "README.md", "go.mod", "go.sum",
	"actors", "cmd", "docs", "gateway", "membership", "partitions", "simulation", "wal",
}

// ignoredAtRoot lists what tools create at the root, and git ignores.
var ignoredAtRoot = []string{".git", "bin", "troupe-data"}

// vagueWords say nothing about what a file or package holds.
var vagueWords = []string{
	"util", "utils", "common", "helper", "helpers", "manager", "types", "impl", "misc", "v2", "new", "old", "fix", "stuff",
}

// layerOf returns the layer of a folder, or nil.
func layerOf(folder string) *layer {
	var best *layer
	for i := range layers {
		r := &layers[i]
		if within(folder, r.folder) && (best == nil || len(r.folder) > len(best.folder)) {
			best = r
		}
	}
	return best
}

// within reports whether path is parent or is below it.
func within(path, parent string) bool {
	return path == parent || strings.HasPrefix(path, parent+"/")
}

// anyWithin reports whether path is within one of parents.
func anyWithin(path string, parents []string) bool {
	for _, parent := range parents {
		if within(path, parent) {
			return true
		}
	}
	return false
}
