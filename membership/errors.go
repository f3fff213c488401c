package membership

import "errors"

// Errors that gossip reports as a Problem, or that keep it from starting.
var (
	// ErrNoSecret: gossip would leave this machine unencrypted. The broker needs a key.
	ErrNoSecret = errors.New("membership: gossip on a non-loopback address requires a cluster secret; " +
		"create one with `troupe secret new` and pass it to every broker with --secret-file")
	// ErrOption: an option is invalid.
	ErrOption = errors.New("membership: invalid option")
	// ErrTags: a broker's gossip tags are malformed.
	ErrTags = errors.New("membership: invalid gossip tags")
	// ErrNewer: a broker uses a newer gossip format than this program knows. Upgrade this one.
	ErrNewer = errors.New("membership: written by a newer version of Troupe")
	// ErrForeign: a broker with the same secret belongs to another cluster. Two clusters never
	// merge.
	ErrForeign = errors.New("membership: different cluster")
	// ErrEpoch: a broker of this cluster has another catalog epoch. One of the two catalogs
	// permanently lost its majority, and the other was recovered from a survivor.
	ErrEpoch = errors.New("membership: different catalog epoch")
	// ErrSecret: a program without this cluster's secret sends to the gossip port, or responds at a
	// seed's address.
	ErrSecret = errors.New("membership: different cluster secret")
	// ErrCrowd: a host opens more connections to the gossip port than brokers need. The broker closes the rest.
	ErrCrowd = errors.New("membership: too many connections")
	// ErrTwin: two starts of one node conflict. Its data directory was copied, or restored from a
	// backup.
	ErrTwin = errors.New("membership: duplicate broker id caused by a copied or restored data directory")
	// ErrContested: a later start of a node has to wait until its earlier one, at another address, is known to be dead.
	ErrContested = errors.New("membership: a previous incarnation of this broker is still running elsewhere")
	// ErrRivalEnded: two starts began together on copies of one data directory, and the other has
	// yielded. Reopen the data directory, which raises the incarnation, and then reopen gossip.
	ErrRivalEnded = errors.New("membership: a duplicate of this broker started at the same time and has since stopped")
)

// Problem is something that gossip encountered and rejected. The broker keeps running unless Stop
// is set.
type Problem struct {
	Err    error  // unwraps to one of this package's errors
	Member Member // the member concerned, as far as known; for ErrSecret and ErrCrowd only Gossip is set
	// Stop is set if this broker must stop: its data directory is a copy of one in use elsewhere,
	// or follows an abandoned catalog.
	Stop bool
	// Copy is set with Stop if it is certain that another directory has taken this one's place.
	Copy bool
}

// Error returns the text of Err.
func (p Problem) Error() string { return p.Err.Error() }

// Unwrap returns Err.
func (p Problem) Unwrap() error { return p.Err }

// Next returns what the operator should do.
func (p Problem) Next() string {
	switch {
	case p.Stop:
		return "this broker is stopping; see its final error message for the cause and the remedy"
	case errors.Is(p.Err, ErrSecret):
		return "if the sender is a broker of this cluster, give it the same --secret-file as the others; " +
			"otherwise block it from this port"
	case errors.Is(p.Err, ErrForeign):
		return "to move a broker to the other cluster, start it with an empty data directory and --join; " +
			"to keep the clusters apart, give them different cluster secrets"
	case errors.Is(p.Err, ErrEpoch):
		return "run `troupe cluster adopt` on the data directory of the broker with the lower catalog epoch"
	case errors.Is(p.Err, ErrCrowd):
		return "find out which process on the remote host is opening the connections; a broker needs only a few " +
			"connections"
	case errors.Is(p.Err, ErrTwin), errors.Is(p.Err, ErrContested):
		return "this problem clears once the broker's previous process is detected as down. If the data directory " +
			"was copied, run the broker on its most recent directory only, and do not delete either directory"
	case errors.Is(p.Err, ErrNewer):
		return "upgrade this broker"
	}
	return "check that the sender is a broker of this cluster, and check its Troupe version"
}
