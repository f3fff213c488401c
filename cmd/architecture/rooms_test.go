package architecture

import "strings"

// room is one row of the house: what a folder and the folders below it may import. The longest folder that holds a file
// decides; within one row everything may import everything that the compiler permits.
type room struct {
	folder string
	// rooms are the folders of this module that it may import, beside its own.
	rooms []string
	// doors are the third-party import paths (with everything below them) that open here, and nowhere else by accident.
	doors []string
	// tests are rooms and doors that its _test.go files may use in addition.
	tests []string
	// banned are packages of the standard library (with everything below them) that it may not import.
	banned []string
	// exempt are files of the room, by path, to which banned and the room's statement rules do not apply.
	exempt []string
	// clockless rooms read no clock and set no timer; sequential ones start no goroutine and select on no channel.
	clockless, sequential bool
	// ordered rooms range over a map only beside a comment that says why the order cannot be seen.
	ordered bool
}

const (
	raft       = "go.etcd.io/raft/v3"
	protoactor = "github.com/asynkron/protoactor-go"
)

var everyRoom = []string{
	"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/compaction", "partitions/excerpt", "partitions/groups", "partitions/queues", "partitions/transactions", "partitions/sorted", "wal", "membership", "actors",
	"gateway", "gateway/access", "gateway/exchange", "gateway/kafka", "gateway/protocol", "gateway/client", "gateway/troupetest",
}

var house = []room{
	{folder: "partitions", rooms: []string{"partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues"}, doors: []string{raft, "google.golang.org/protobuf/proto"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/id", banned: []string{"os", "net", "sync", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/batch", rooms: []string{"partitions/id"},
		doors:     []string{"github.com/twmb/franz-go/pkg/kmsg", "github.com/klauspost/compress", "github.com/pierrec/lz4/v4"},
		banned:    []string{"os", "net", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/catalog", rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/queues", "partitions/sorted"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/codec", rooms: []string{"partitions/id"}, banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/compaction", rooms: []string{"partitions/id", "partitions/batch"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/excerpt", rooms: []string{"partitions/id", "partitions/batch", "partitions/queues"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/groups", rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/internal/proposals", "partitions/queues"},
		tests:     []string{"partitions/sorted"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/internal/proposals", rooms: []string{"partitions", "partitions/batch"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/queues", rooms: []string{"partitions/id", "partitions/batch", "partitions/codec"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/transactions", rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/internal/proposals"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	{folder: "partitions/sorted", banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "wal", rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/compaction", "partitions/queues"},
		doors: []string{"github.com/tidwall/wal", "golang.org/x/sys/unix"}, banned: []string{"net", "crypto/rand"},
		clockless: true, sequential: true},
	{folder: "membership", rooms: []string{"partitions/id"}, doors: []string{"github.com/hashicorp/serf", "github.com/hashicorp/memberlist", "github.com/hashicorp/go-msgpack", "github.com/cespare/xxhash/v2"}},
	{folder: "actors",
		rooms: []string{"actors/planner", "partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/codec", "partitions/compaction", "partitions/excerpt", "partitions/groups", "partitions/queues", "partitions/transactions", "partitions/sorted", "membership"},
		tests: []string{"wal"},
		doors: []string{protoactor}, banned: []string{"os", "net", "math/rand", "crypto/rand"},
		exempt: []string{"actors/world.go", "actors/pool.go"}, clockless: true, sequential: true},
	{folder: "actors/planner", rooms: []string{"partitions", "partitions/id", "partitions/catalog", "membership"}, tests: []string{"partitions/groups"},
		banned:    []string{"os", "net", "sync", "math/rand", "crypto/rand"},
		clockless: true, sequential: true, ordered: true},
	// Real sockets, clocks and goroutines, hence no part of what a simulation replaces: only cmd joins it to actors.
	{folder: "actors/remote", rooms: []string{"partitions/id"},
		doors: []string{protoactor, "google.golang.org/grpc", "google.golang.org/protobuf"}},
	{folder: "gateway", doors: []string{"github.com/twmb/franz-go/pkg/kmsg", "golang.org/x/sys/unix"},
		rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/groups", "partitions/queues", "partitions/transactions", "gateway/access", "gateway/protocol", "gateway/exchange"}},
	// It parses addresses, in one file, and connects to none.
	{folder: "gateway/access", rooms: []string{"partitions/id", "partitions/catalog", "partitions/sorted"}, doors: []string{"github.com/xdg-go/scram"},
		banned: []string{"os", "net"}, exempt: []string{"gateway/access/failures.go"}, clockless: true},
	{folder: "gateway/certfile", banned: []string{"net", "os/exec"}, clockless: true, sequential: true},
	{folder: "gateway/exchange",
		rooms:  []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/excerpt", "partitions/groups", "partitions/queues", "partitions/transactions", "gateway/access", "gateway/protocol"},
		banned: []string{"os", "net"}, exempt: []string{"gateway/exchange/rule_host.go"}, clockless: true}, // likewise
	{folder: "gateway/kafka",
		rooms: []string{"partitions", "partitions/id", "partitions/batch", "partitions/catalog", "partitions/groups", "partitions/queues", "partitions/transactions", "gateway/access", "gateway/protocol", "gateway/exchange"},
		doors: []string{"github.com/twmb/franz-go/pkg/kmsg"}, tests: []string{"gateway/troupetest"},
		banned: []string{"os", "net"}, clockless: true, sequential: true},
	{folder: "gateway/kafka/answers", tests: []string{"gateway/protocol", "gateway/troupetest", "partitions/id", "partitions/batch", "github.com/twmb/franz-go"}},
	{folder: "gateway/protocol", rooms: []string{"partitions/id", "partitions/batch"},
		doors: []string{"github.com/vmihailenco/msgpack/v5"}, banned: []string{"os", "net"}},
	{folder: "gateway/client", rooms: []string{"gateway/certfile", "gateway/protocol", "partitions/id", "partitions/batch"}, doors: []string{"github.com/xdg-go/scram"},
		tests: []string{"gateway/troupetest", "cmd/troupe/accesslog"}},
	{folder: "gateway/troupetest", rooms: append([]string{"actors/remote"}, everyRoom...), tests: []string{"simulation/leaks", "github.com/twmb/franz-go"}},
	{folder: "simulation", rooms: append([]string{"simulation/oracle"}, everyRoom...),
		doors: []string{protoactor + "/actor", protoactor + "/mailbox", "github.com/twmb/franz-go/pkg/kmsg"}, tests: []string{"simulation/leaks"},
		banned: []string{"net"}, exempt: []string{"simulation/bounds.go"}, clockless: true, sequential: true},
	// It spells and compares text. Whoever tests what processes print may use it.
	{folder: "simulation/leaks", banned: []string{"os", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "simulation/oracle", rooms: []string{"partitions/id", "partitions/queues", "gateway/protocol"}, doors: []string{"github.com/anishathalye/porcupine"},
		banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true, ordered: true},
	{folder: "simulation/real", rooms: append([]string{"simulation", "simulation/leaks", "simulation/oracle", "actors/remote"}, everyRoom...), doors: []string{"github.com/twmb/franz-go"}},
	{folder: "cmd/troupe",
		rooms: []string{"cmd/troupe/accesslog", "cmd/troupe/backup", "cmd/troupe/bench", "cmd/troupe/bench/experiment", "cmd/troupe/broker", "cmd/troupe/charset", "cmd/troupe/config", "cmd/troupe/health", "cmd/troupe/internal/position", "cmd/troupe/local", "cmd/troupe/login",
			"cmd/troupe/rules", "cmd/troupe/terminal", "actors", "actors/remote", "gateway/access", "gateway/certfile", "gateway/client", "gateway/protocol", "partitions", "partitions/batch", "partitions/catalog",
			"partitions/groups", "partitions/queues", "partitions/transactions", "partitions/id", "wal"},
		doors: []string{"github.com/spf13/cobra", "github.com/spf13/pflag", "github.com/dustin/go-humanize"}, tests: []string{"cmd/released", "cmd/released/kafkaview", "gateway/troupetest", "simulation/leaks", "github.com/twmb/franz-go", "go.yaml.in/yaml/v3", "golang.org/x/sys/unix", "go.opentelemetry.io/proto/otlp", "google.golang.org/protobuf/proto"}},
	{folder: "cmd/troupe/accesslog", banned: []string{"os", "net"}},
	{folder: "cmd/troupe/backup", rooms: []string{"gateway/client", "gateway/protocol", "partitions/batch", "partitions/id"},
		tests: []string{"gateway/troupetest", "github.com/twmb/franz-go"}},
	{folder: "cmd/troupe/bench", rooms: []string{"gateway/client", "gateway/protocol", "partitions/batch", "partitions/id"},
		doors: []string{"github.com/HdrHistogram/hdrhistogram-go", "github.com/dustin/go-humanize", "github.com/twmb/franz-go/pkg/kmsg", "golang.org/x/sys/unix"},
		tests: []string{"gateway/troupetest"}},
	{folder: "cmd/troupe/bench/experiment", rooms: []string{"cmd/troupe/bench", "cmd/troupe/local", "cmd/troupe/terminal", "gateway/client"},
		doors: []string{"github.com/dustin/go-humanize"}, tests: []string{"gateway/troupetest"}},
	{folder: "cmd/troupe/broker",
		rooms: []string{"cmd/troupe/certificates", "cmd/troupe/charset", "cmd/troupe/config", "cmd/troupe/console", "cmd/troupe/health", "cmd/troupe/metrics", "cmd/troupe/terminal",
			"actors", "actors/remote", "gateway", "gateway/access", "gateway/certfile", "gateway/client", "gateway/exchange", "gateway/kafka", "gateway/protocol", "membership", "partitions", "partitions/catalog", "partitions/id", "partitions/transactions", "wal"},
		doors: []string{"github.com/KimMachineGun/automemlimit/memlimit", "go.opentelemetry.io/otel"}},
	{folder: "cmd/troupe/certificates", rooms: []string{"actors/remote", "gateway/certfile"}},
	{folder: "cmd/troupe/charset", banned: []string{"os", "net"}},
	{folder: "cmd/troupe/config", rooms: []string{"cmd/troupe/charset", "cmd/troupe/internal/yamltext", "gateway", "partitions/catalog"},
		doors: []string{"go.yaml.in/yaml/v3", "github.com/dustin/go-humanize"}, banned: []string{"os/exec", "net/http"}},
	{folder: "cmd/troupe/console",
		rooms: []string{"cmd/troupe/health", "cmd/troupe/internal/position", "cmd/troupe/rules", "gateway", "gateway/access", "gateway/client", "gateway/exchange", "gateway/protocol", "partitions", "partitions/batch",
			"partitions/catalog", "partitions/id", "partitions/transactions"},
		tests: []string{"gateway/troupetest"}, banned: []string{"os"}},
	{folder: "cmd/troupe/health", rooms: []string{"cmd/troupe/terminal", "gateway/protocol", "partitions", "partitions/catalog", "partitions/id"},
		banned: []string{"os", "net", "sync", "math/rand", "crypto/rand"}, clockless: true, sequential: true},
	{folder: "cmd/troupe/internal/position", rooms: []string{"gateway/client", "gateway/protocol", "partitions/id"},
		banned: []string{"os", "net"}, clockless: true},
	{folder: "cmd/troupe/internal/yamltext", doors: []string{"go.yaml.in/yaml/v3"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/local", rooms: []string{"cmd/troupe/terminal", "gateway/client", "gateway/protocol"}},
	{folder: "cmd/troupe/metrics",
		rooms: []string{"actors", "gateway", "gateway/exchange", "gateway/kafka", "gateway/protocol", "membership", "partitions", "partitions/catalog", "partitions/groups", "partitions/queues", "partitions/transactions", "partitions/id"},
		doors: []string{"github.com/prometheus/client_golang/prometheus"}, tests: []string{"partitions/batch", "simulation/real", "wal"}},
	{folder: "cmd/troupe/login", rooms: []string{"actors/remote", "cmd/troupe/charset", "cmd/troupe/internal/yamltext", "cmd/troupe/terminal", "gateway/certfile", "gateway/client"},
		doors: []string{"github.com/spf13/pflag", "go.yaml.in/yaml/v3", "golang.org/x/term"}, banned: []string{"os/exec", "net/http"}},
	{folder: "cmd/troupe/rules", rooms: []string{"gateway/protocol"}, banned: []string{"os", "net"}},
	{folder: "cmd/troupe/terminal", rooms: []string{"partitions/id"},
		doors: []string{"github.com/dustin/go-humanize", "github.com/spf13/cobra", "golang.org/x/sys/unix"}, banned: []string{"net"}},
	{folder: "cmd/troupe-sim", rooms: append([]string{"simulation", "simulation/oracle", "simulation/real", "cmd/released"}, everyRoom...), doors: []string{"github.com/spf13/cobra"}},
	{folder: "cmd/packages", doors: []string{"github.com/google/rpmpack"}, tests: []string{"cmd/released", "simulation/real"}},
	// A module of its own, so that its doors open for nobody else.
	{folder: "cmd/peers", rooms: []string{"cmd/internal/launch", "cmd/troupe/bench", "simulation/real"}, tests: []string{"gateway/troupetest"},
		doors: []string{"github.com/nats-io/nats.go", "github.com/HdrHistogram/hdrhistogram-go", "github.com/twmb/franz-go",
			"golang.org/x/sys/unix"}},
	// Also a separate module. It reaches the brokers only through their binaries and Kafka's protocol.
	{folder: "cmd/interop", rooms: []string{"cmd/internal/launch"}, doors: []string{"github.com/twmb/franz-go", "github.com/IBM/sarama", "github.com/segmentio/kafka-go"}},
	{folder: "cmd/internal/launch"},
	{folder: "cmd/released", tests: append([]string{"cmd/troupe/config"}, everyRoom...), banned: []string{"net"}},
	{folder: "cmd/released/directories", rooms: []string{"cmd/released", "cmd/released/kafkaview"},
		doors: []string{"github.com/twmb/franz-go"}, banned: []string{"net"}},
	{folder: "cmd/released/kafkaview", doors: []string{"github.com/twmb/franz-go"}},
	{folder: "cmd/architecture", banned: []string{"net"}},
}

// testDoors are open to every _test.go.
var testDoors = []string{"github.com/google/go-cmp", "github.com/cockroachdb/datadriven"}

// topLevel lists what the repository's root may hold.
var topLevel = []string{
	".ci", ".gitignore", "Makefile", "README.md", "go.mod", "go.sum",
	"actors", "cmd", "docs", "gateway", "membership", "partitions", "simulation", "wal",
}

// notOurs lists what tools leave at the root; .gitignore keeps it out of the repository.
var notOurs = []string{".git", "bin", "troupe-data"}

// refusedWords say nothing about what a file or package holds.
var refusedWords = []string{
	"util", "utils", "common", "helper", "helpers", "manager", "types", "impl", "misc", "v2", "new", "old", "fix", "stuff",
}

// roomOf returns the row for a folder of the module, or nil.
func roomOf(folder string) *room {
	var best *room
	for i := range house {
		r := &house[i]
		if within(folder, r.folder) && (best == nil || len(r.folder) > len(best.folder)) {
			best = r
		}
	}
	return best
}

// within tells whether path is parent or lies below it.
func within(path, parent string) bool {
	return path == parent || strings.HasPrefix(path, parent+"/")
}

// anyWithin tells whether path is, or lies below, one of parents.
func anyWithin(path string, parents []string) bool {
	for _, parent := range parents {
		if within(path, parent) {
			return true
		}
	}
	return false
}
