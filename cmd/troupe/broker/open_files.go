package broker

import (
	"log/slog"
	"math"
	"net"
	"sync/atomic"
	"syscall"

	"troupe/cmd/troupe/config"
	"troupe/gateway"
	"troupe/wal"
)

// openFiles shares the files that the process may have open among clients and logs. A client takes one, a log that is written to
// two. Clients come first: whatever they do not take is for logs, and a log that finds none has another one rest.
type openFiles struct {
	limit   int // of the process
	kept    int // for listeners, other brokers, reads, and whatever else
	fewest  int // logs that may hold files, however many clients there are
	clients atomic.Int64
}

const (
	// keptFiles are for listeners, links to other brokers, metrics and the like; syncFiles for each fsync that the disk
	// does at once: four partitions that open meanwhile, each with a directory and the files that it is made of, and reads.
	keptFiles = 64
	syncFiles = 20
	// mostTurned is how many clients the gateway turns away at one time.
	mostTurned = 256
)

// FileLimit is how many files this process may have open. Go has raised it to as many as this user may ask for.
func FileLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxInt32
	}
	return int(min(uint64(l.Cur), math.MaxInt32))
}

// shareFiles decides who gets how many. Where there are too few for as many clients as the configuration allows, it allows fewer.
func shareFiles(limit int, c *config.Config, log *slog.Logger) *openFiles {
	f := &openFiles{
		limit: limit, kept: keptFiles + syncFiles*c.Data.Syncs + limit/32,
		fewest: max(2*c.Data.Syncs, limit/16),
	}
	l := &c.Gateway.Limits
	left := limit - f.kept - 2*f.fewest
	if most := max(left-mostTurned, left/2, 1); l.Connections > most {
		log.Warn("open file limit too low; reducing the maximum number of client connections",
			"limit_of_open_files", limit, "gateway.connections", l.Connections, "served", most, "next", "raise the limit: "+raiseFiles)
		l.Connections = most
	}
	f.kept += min(mostTurned, l.Connections)
	return f
}

// raiseFiles says how the limit of open files is raised.
const raiseFiles = "run `ulimit -n 131072` before starting the broker, or set LimitNOFILE=131072 in its systemd unit"

// tell logs that there are more partitions than may hold files, if so.
func (f *openFiles) tell(held int, log *slog.Logger) {
	if most := f.logs(); held > most {
		log.Info("open file limit too low to keep all partitions open; closing the files of the partitions that have "+
			"been idle longest",
			"partitions", held, "at_once", most, "limit_of_open_files", f.limit, "next",
			"if most partitions are written continuously, raise the limit: "+raiseFiles)
	}
}

// logs is how many logs may hold files now.
func (f *openFiles) logs() int {
	return max(f.fewest, (f.limit-f.kept-int(f.clients.Load()))/2)
}

// clientsOf is a meter of the gateway that also counts clients here.
func (f *openFiles) clientsOf(m gateway.Meter) gateway.Meter { return countingMeter{m, &f.clients} }

type countingMeter struct {
	gateway.Meter
	clients *atomic.Int64
}

func (m countingMeter) Connected() {
	m.clients.Add(1)
	m.Meter.Connected()
}

func (m countingMeter) Disconnected() {
	m.clients.Add(-1)
	m.Meter.Disconnected()
}

// reservingListener has a file to spare for each client that it accepts.
type reservingListener struct {
	net.Listener
	directory *wal.Directory
}

func (l reservingListener) Accept() (net.Conn, error) {
	l.directory.MakeRoom()
	return l.Listener.Accept()
}
