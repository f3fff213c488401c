package tier

import (
	"fmt"
	"strings"
	"time"

	"troupe/partitions/id"
)

// A snapshot of a volume keeps its Site.Directory, so it looks like a pod that has restarted with a new
// address. From feature level 31 on, a broker at a new address that takes silence for a restart therefore
// writes this key before its claim:
//
//	CLUSTER/owner/OWNER-UNTIL.deferral   decimal numbers; UNTIL is in milliseconds since 1970
//
// Until that time, the owner deletes no segment, and its manifests keep the expired ones. If it is a
// copy, the original can take the bucket back with all records. A takeover ends the deferral, because
// it starts a new owner. A restart during a deferral writes no other.
const deferralFormat = "%d-%d.deferral"

// DeferralTime is the length of a deferral.
const DeferralTime = 7 * 24 * time.Hour

// MaxDeferredSegments is the size from which a manifest drops its expired segments in spite of a
// deferral. At MaxSegments, uploads would stop.
const MaxDeferredSegments = MaxSegments / 10 * 8

// Deferral is a time during which an owner deletes no records from the bucket.
type Deferral struct {
	Owner uint64 // see Claim
	Until id.Timestamp
}

// Key returns the key of the deferral.
func (d Deferral) Key(cluster id.Cluster) string {
	return OwnerPrefix(cluster) + fmt.Sprintf(deferralFormat, d.Owner, int64(d.Until))
}

// parseDeferrals returns the owner's last listed deferral, which may have ended, and the keys of all
// earlier ones.
func parseDeferrals(cluster id.Cluster, owner uint64, listed []Object) (last Deferral, obsolete []string) {
	var all []Deferral
	for _, o := range listed {
		var d Deferral
		// Encoding the result again rejects all other keys.
		_, _ = fmt.Sscanf(strings.TrimPrefix(o.Key, OwnerPrefix(cluster)), "%d-%d", &d.Owner, (*int64)(&d.Until))
		if o.Key != d.Key(cluster) || d.Owner > owner {
			continue
		}
		if all = append(all, d); d.Owner == owner && d.Until > last.Until {
			last = d
		}
	}
	for _, d := range all {
		if d != last {
			obsolete = append(obsolete, d.Key(cluster))
		}
	}
	return last, obsolete
}
