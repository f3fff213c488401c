package remote

import (
	"errors"
	"log/slog"
	"sync"
	"time"
)

// More reasons why a peer is rejected or unreachable.
var (
	errPlain        = errors.New("TLS is not in use")
	errLimit        = errors.New("limit reached")
	errNotPermitted = errors.New("not permitted on a peer connection")
	errContested    = errors.New("the peer's incarnation number differs from the one that gossip reports for it")
	errImpostor     = errors.New("identity does not match the certificate")
	errWrongBroker  = errors.New("wrong broker at this address")
	errReplaced     = errors.New("replaced by a newer peer connection")
	errWithdrawn    = errors.New("the cluster secret that the peer uses is no longer accepted")
	errTimeout      = errors.New("timed out")
	errDisowned     = errors.New("the peer has seen another process with this broker's id (a duplicate or a newer " +
		"incarnation)")
	errRejected = errors.New("rejected by the peer")
	errBroken   = errors.New("peer connection failed")
)

// nextSteps gives each error its cause label in the log, and the operator's remedy. The first entry
// that an error unwraps to applies.
var nextSteps = []struct {
	err         error
	cause, next string
}{
	{errWithdrawn, "withdrawn secret", "the peer reconnects automatically; if that fails, give the peer the same " +
		"--secret-file as the other brokers"},
	{errDates, "certificate dates", "check the clocks of both brokers; if the peer has a cluster.certificate_file, " +
		"renew it"},
	{errOwnCertificate, "certificate rejected", "the peer's log has the reason; check the dates of this broker's " +
		"certificate, both clocks, and that both have the same --secret-file or CA"},
	{errForeignCertificate, "another cluster", "change no secret; if an address has passed from one cluster to the " +
		"other, this error clears when its previous broker is back"},
	{errUntrusted, "wrong secret", "give the peer the same --secret-file as the other brokers, or a certificate from " +
		"a CA that all brokers trust. If the remote host is not one of your brokers, block it from this port"},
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
	{errVersion, "incompatible version", "stop all brokers, and start them with one version, as UPGRADING.md " +
		"describes; `troupe cluster status` shows the versions. If the remote host is not a broker, block it from this port"},
	{errHandshake, "no handshake", "if the remote host is not a broker, block it from this port"},
	{errImpostor, "false name", "give each broker a separate certificate; if the remote host is not one of your " +
		"brokers, rotate the cluster secret"},
	{errWrongBroker, "another broker met", "give each broker a separate peer address; if a broker has just changed its " +
		"address, this error clears automatically"},
	{errNotPermitted, "foreign message", "if the sender is not a broker, block it from this port; if it is a broker with " +
		"the same Troupe version, report this as a bug"},
	{errLimit, "too many", "if the remote hosts are not brokers, block them from this port"},
	{errDisowned, "copied directory", "this broker's data directory is a copy or is out of date; " +
		"start the broker on the most up-to-date copy, and do not delete either copy"},
	{errRejected, "refused", "see the peer's log for the remedy"},
	{errTimeout, "no answer", "check that the peer is running and that its peer port is reachable from this broker"},
	{errBroken, "not reached", "check that the peer is running and that its peer port is reachable from this broker"},
}

const (
	// logInterval is the min time between two log lines for one cause and peer, so that a peer that
	// retries in a loop cannot fill the disk.
	logInterval  = time.Minute
	maxThrottles = 256
)

// peerLog logs rejections and their remedies, rate-limited per cause and peer.
type peerLog struct {
	log *slog.Logger
	now func() time.Time

	mu        sync.Mutex
	throttles map[logKey]*logThrottle
}

// logKey identifies log lines that are throttled together.
type logKey struct{ cause, peer string }

type logThrottle struct {
	last  time.Time
	count int
}

// warn logs err about a peer, unless it was logged recently. A replaced link is not a problem, and
// is not logged.
func (r *peerLog) warn(what, peer string, err error) {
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

// allClear is the cause of the line that clears a warning.
const allClear = "linked"

// linked logs that a link has come up. It always does after a warning, and is otherwise
// rate-limited, since a link may flap.
func (r *peerLog) linked(peer string) {
	if times, due := r.due(logKey{allClear, peer}); due {
		r.log.Info("peer connected", "peer", peer, "times", times)
	}
}

// left logs that a broker has left gracefully. Its return is then logged, however soon it comes.
func (r *peerLog) left(peer string) {
	r.log.Info("peer left", "peer", peer)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.throttles, logKey{allClear, peer})
}

// due reports whether a line should be logged now, and how many occurrences it covers.
func (r *peerLog) due(k logKey) (times int, due bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	if r.throttles[k] == nil && len(r.throttles) >= maxThrottles {
		for other, throttle := range r.throttles {
			if now.Sub(throttle.last) >= logInterval {
				delete(r.throttles, other)
			}
		}
	}
	if r.throttles[k] == nil && len(r.throttles) >= maxThrottles {
		k.peer = "" // one line for all the others
	}
	throttle := r.throttles[k]
	if throttle == nil {
		throttle = &logThrottle{last: now.Add(-logInterval)}
		r.throttles[k] = throttle
	}
	throttle.count++
	if now.Sub(throttle.last) < logInterval {
		return 0, false
	}
	times, throttle.count, throttle.last = throttle.count, 0, now
	return times, true
}
