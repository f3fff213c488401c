package remote

import (
	"errors"
	"log/slog"
	"sync"
	"time"
)

// More of what a peer is refused for, or not reached.
var (
	errPlain     = errors.New("TLS is not in use")
	errCrowd     = errors.New("limit reached")
	errForeign   = errors.New("not permitted on a peer connection")
	errContested = errors.New("the peer's incarnation number differs from the one that gossip reports for it")
	errImpostor  = errors.New("identity does not match the certificate")
	errMet       = errors.New("wrong broker at this address")
	errReplaced  = errors.New("replaced by a newer peer connection")
	errWithdrawn = errors.New("the cluster secret that the peer uses is no longer accepted")
	errSilent    = errors.New("timed out")
	errDisowned  = errors.New("the peer has seen another process with this broker's id (a duplicate or a newer " +
		"incarnation)")
	errRefused = errors.New("rejected by the peer")
	errBroken  = errors.New("peer connection failed")
)

// nextSteps are what an operator can do about each, and the word that the log tells it by. The first that an error unwraps to
// counts.
var nextSteps = []struct {
	err         error
	cause, next string
}{
	{errWithdrawn, "withdrawn secret", "the peer reconnects automatically; if that fails, give the peer the same " +
		"--secret-file as the other brokers"},
	{errStranger, "wrong secret", "give the peer the same --secret-file as the other brokers, or a certificate from " +
		"a CA that all brokers trust. Also check that the brokers' clocks agree. If the remote host is not one of " +
		"your brokers, block it from this port"},
	{errPlain, "no encryption", "give all brokers the same --secret-file; if the remote host is " +
		"not a broker, block it from this port"},
	{errTwin, "copied directory", "a data directory was copied or restored from a backup; " +
		"start the broker on the most up-to-date copy, and do not delete either copy"},
	{errContested, "not this start", "this error clears once the peer's previous process is detected as down. " +
		"If the peer's data directory was copied, run only the most up-to-date copy, and do not delete " +
		"either copy"},
	{errCluster, "another cluster", "a data directory cannot move to another cluster; " +
		"correct --join, or start the broker with an empty data directory"},
	{errEpoch, "another epoch", "a recovery of the cluster's metadata started a new catalog epoch; stop the broker " +
		"that has the lower epoch, and run `troupe cluster adopt` on its data directory"},
	{errVersion, "incompatible version", "upgrade one broker at a time, without skipping versions; " +
		"`troupe cluster status` shows the versions"},
	{errHandshake, "no handshake", "if the remote host is not a broker, block it from this port"},
	{errImpostor, "false name", "give each broker a separate certificate; if the remote host is not one of your " +
		"brokers, rotate the cluster secret"},
	{errMet, "another broker met", "give each broker a separate peer address; if a broker has just changed its " +
		"address, this error clears automatically"},
	{errForeign, "foreign message", "if the sender is not a broker, block it from this port; if it is a broker with " +
		"the same Troupe version, report this as a bug"},
	{errCrowd, "too many", "if the remote hosts are not brokers, block them from this port"},
	{errDisowned, "copied directory", "this broker's data directory is a copy or is out of date; " +
		"start the broker on the most up-to-date copy, and do not delete either copy"},
	{errRefused, "refused", "see the peer's log for the remedy"},
	{errSilent, "no answer", "check that the peer is running and that its peer port is reachable from this broker"},
	{errBroken, "not reached", "check that the peer is running and that its peer port is reachable from this broker"},
}

const (
	// complainEvery is the least time between two lines of the log about one cause and peer: whoever tries in a loop must
	// not fill the disk.
	complainEvery  = time.Minute
	mostComplaints = 256
)

// refusals tells the log what was refused and what to do about it, once per cause and peer, and then now and then.
type refusals struct {
	log *slog.Logger
	now func() time.Time

	mu        sync.Mutex
	throttles map[logKey]*logThrottle
}

// logKey is what lines of the log have in common.
type logKey struct{ cause, peer string }

type logThrottle struct {
	last   time.Time
	untold int
}

// tell logs err about a peer, unless it was told just before. A replaced link is nobody's trouble.
func (r *refusals) tell(what, peer string, err error) {
	if errors.Is(err, errReplaced) {
		return
	}
	cause, next := "other", "see the error"
	for _, s := range nextSteps {
		if errors.Is(err, s.err) {
			cause, next = s.cause, s.next
			break
		}
	}
	if times, due := r.due(logKey{cause, peer}); due {
		r.log.Warn(what, "peer", peer, "cause", cause, "error", err, "times", times, "next", next)
		r.mu.Lock()
		delete(r.throttles, logKey{allClear, peer})
		r.mu.Unlock()
	}
}

// allClear is the cause of the line that takes a warning back.
const allClear = "linked"

// linked logs that a link has come up: always after a warning, and otherwise as often as a refusal, since it may come and go.
func (r *refusals) linked(peer string) {
	if times, due := r.due(logKey{allClear, peer}); due {
		r.log.Info("peer connected", "peer", peer, "times", times)
	}
}

// left logs that a broker has gone in order. That it comes back is news, however soon.
func (r *refusals) left(peer string) {
	r.log.Info("peer left", "peer", peer)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.throttles, logKey{allClear, peer})
}

// due tells whether a line is to be logged, and for how many occasions it stands.
func (r *refusals) due(k logKey) (times int, due bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	if r.throttles[k] == nil && len(r.throttles) >= mostComplaints {
		for other, told := range r.throttles {
			if now.Sub(told.last) >= complainEvery {
				delete(r.throttles, other)
			}
		}
	}
	if r.throttles[k] == nil && len(r.throttles) >= mostComplaints {
		k.peer = "" // one line for all the others
	}
	told := r.throttles[k]
	if told == nil {
		told = &logThrottle{last: now.Add(-complainEvery)}
		r.throttles[k] = told
	}
	told.untold++
	if now.Sub(told.last) < complainEvery {
		return 0, false
	}
	times, told.untold, told.last = told.untold, 0, now
	return times, true
}
