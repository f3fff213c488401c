package membership

import "errors"

// What a broker's gossip meets and refuses, and what keeps it from starting.
var (
	// ErrNoSecret: gossip would leave this machine without a key. Give the broker one.
	ErrNoSecret = errors.New("membership: gossip on a non-loopback address requires a cluster secret; " +
		"create one with `troupe secret new` and pass it to every broker with --secret-file")
	// ErrOption: Open was given something it cannot work with.
	ErrOption = errors.New("membership: invalid option")
	// ErrTags: a broker describes itself in a way that cannot be read.
	ErrTags = errors.New("membership: invalid gossip tags")
	// ErrNewer: a broker speaks a later form of gossip than this program knows. Upgrade this one.
	ErrNewer = errors.New("membership: written by a newer version of Troupe")
	// ErrForeign: a broker under the same secret belongs to another cluster. Two clusters never merge.
	ErrForeign = errors.New("membership: different cluster")
	// ErrEpoch: a broker of this cluster follows its catalog of another epoch: one that was recovered from a survivor after it
	// had lost its majority for ever, or the lost one.
	ErrEpoch = errors.New("membership: different catalog epoch")
	// ErrSecret: a program that does not have this cluster's secret talks to the gossip port, or answers at a seed's address.
	ErrSecret = errors.New("membership: different cluster secret")
	// ErrCrowd: a host opens more connections to the gossip port than brokers need. The broker closes the rest.
	ErrCrowd = errors.New("membership: too many connections")
	// ErrTwin: two starts of one node cannot both be right. Its data directory was copied, or restored from a backup.
	ErrTwin = errors.New("membership: duplicate broker id caused by a copied or restored data directory")
	// ErrContested: a later start of a node has to wait until its earlier one, at another address, is known to be dead.
	ErrContested = errors.New("membership: a previous incarnation of this broker is still running elsewhere")
	// ErrRivalEnded: of two starts that began together over copies of one data directory, the other has given way. Open the data directory again,
	// which raises the incarnation, and then gossip.
	ErrRivalEnded = errors.New("membership: a duplicate of this broker started at the same time and has since stopped")
)

// Problem is something that gossip met and refused. The broker goes on, unless Stop says that it must not.
type Problem struct {
	Err    error  // unwraps to one of this room's errors
	Member Member // that it concerns, as far as known; for ErrSecret and ErrCrowd only Gossip is set
	// Stop says that this broker must not go on: its data directory is a copy of one that lives elsewhere, or follows a catalog that was given up.
	Stop bool
	// Copy is set with Stop if it is certain that another directory has taken this one's place.
	Copy bool
}

// Error names the problem.
func (p Problem) Error() string { return p.Err.Error() }

// Unwrap returns Err.
func (p Problem) Unwrap() error { return p.Err }

// Next names the operator's next step.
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
