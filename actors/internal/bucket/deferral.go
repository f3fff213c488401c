package bucket

import (
	"fmt"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// Deferring reports whether records must stay in the bucket for now: see tier.Deferral. Call it after
// MayChange has succeeded.
func (a *Access) Deferring() bool { return id.Timestamp(a.deferredUntil.Load()) > a.broker.Now().Time }

// DeferralNotice describes the deferral for operators, or returns "" if there is none.
func (a *Access) DeferralNotice() string {
	if !a.Deferring() || a.denial.Load() != nil {
		return ""
	}
	return fmt.Sprintf("tiered storage keeps deleted and expired records in the bucket until %s, because the brokers "+
		"restarted at new addresses, as a copy of their volumes would; if this cluster is the original, "+
		"`troupe tier takeover` ends that now", time.UnixMilli(a.deferredUntil.Load()).UTC().Format(time.RFC3339))
}

// resume makes a claim after the owner has not responded. A broker at a new address first defers deletes.
func (k *keeper) resume(s tier.Standing) {
	a, state, now := k.c.access, k.c.host.State(), k.c.broker.Now().Time
	if state.Level < catalog.SafeDefaults || a.hasStayed(s) || s.Deferral.Until > now {
		k.claim(s.Own, false)
		return
	}
	d := tier.Deferral{Owner: state.Ownership.Last().Owner, Until: now + id.Timestamp(tier.DeferralTime.Milliseconds())}
	k.put(d.Key(k.c.cluster), k.then(k.list))
}

// followDeferral publishes the deferral of a listing. It must precede the grant.
func (k *keeper) followDeferral(d tier.Deferral) {
	if a := k.c.access; a.deferredUntil.Swap(int64(d.Until)) != int64(d.Until) && a.Deferring() {
		k.c.broker.Logger().Warn("deferring deletes from the bucket of tiered storage", "until", time.UnixMilli(int64(d.Until)),
			"next", "if this cluster is not a copy, `troupe tier takeover` resumes them now")
	}
}
