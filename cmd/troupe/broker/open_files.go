package broker

import (
	"log/slog"
	"math"
	"net"
	"sync/atomic"
	"syscall"

	"troupe/cmd/troupe/config"
	"troupe/gateway"
	"troupe/wal/directory"
)

// openFiles divides the process's open file limit between clients and logs. A client needs one file
// and an active log two. Clients have priority and logs get the rest. A log that finds no free
// files makes another log close its own.
type openFiles struct {
	limit    int // of the process
	reserved int // for listeners, other brokers, reads and everything else
	minLogs  int // logs that may be open regardless of the number of clients
	clients  atomic.Int64
}

const (
	// reservedFiles are for listeners, links to other brokers, metrics and the like. syncFiles are
	// reserved per concurrent fsync, for reads and for four partitions that open meanwhile, each
	// with its directory and files.
	reservedFiles = 64
	syncFiles     = 20
	// maxRejecting is the number of connections that the gateway may be rejecting at once.
	maxRejecting = 256
)

// FileLimit returns the process's open file limit, which Go has raised to the hard limit.
func FileLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxInt32
	}
	return int(min(uint64(l.Cur), math.MaxInt32))
}

// shareFiles divides the limit. It lowers the connection limit in c if there are too few files for
// it.
func shareFiles(limit int, c *config.Config, log *slog.Logger) *openFiles {
	f := &openFiles{
		limit: limit, reserved: reservedFiles + syncFiles*c.Data.Syncs + limit/32,
		minLogs: max(2*c.Data.Syncs, limit/16),
	}
	l := &c.Gateway.Limits
	left := limit - f.reserved - 2*f.minLogs
	if maxConns := max(left-maxRejecting, left/2, 1); l.Connections > maxConns {
		log.Warn("open file limit too low; reducing the maximum number of client connections",
			"limit_of_open_files", limit, "gateway.connections", l.Connections, "served", maxConns, "next", "raise the limit: "+raiseFiles)
		l.Connections = maxConns
	}
	f.reserved += min(maxRejecting, l.Connections)
	return f
}

// raiseFiles explains how to raise the open file limit.
const raiseFiles = "run `ulimit -n 131072` before starting the broker, or set LimitNOFILE=131072 in its systemd unit"

// logShortage logs a message if the broker has more partitions than it can keep open.
func (f *openFiles) logShortage(held int, log *slog.Logger) {
	if maxLogs := f.logs(); held > maxLogs {
		log.Info("open file limit too low to keep all partitions open; closing the files of the partitions that have "+
			"been idle longest",
			"partitions", held, "at_once", maxLogs, "limit_of_open_files", f.limit, "next",
			"if most partitions are written continuously, raise the limit: "+raiseFiles)
	}
}

// logs returns how many logs may be open now.
func (f *openFiles) logs() int {
	return max(f.minLogs, (f.limit-f.reserved-int(f.clients.Load()))/2)
}

// clientsOf wraps a gateway meter so that it also updates the client count.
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

// reservingListener makes sure that a file descriptor is free before it accepts a client.
type reservingListener struct {
	net.Listener
	directory *directory.Directory
}

func (l reservingListener) Accept() (net.Conn, error) {
	l.directory.MakeRoom()
	return l.Listener.Accept()
}
