package actors

import (
	"fmt"

	"troupe/partitions/tier"
)

// checkBucket is a leader's part of a bucketChange. It finds out whether the leader reaches the new bucket,
// and whether that has the partition's tiered records. It changes nothing.
func (t *tierTask) checkBucket() {
	t.at.Bucket = t.repair.Bucket
	t.confirmLeader(func() {
		t.downloadTail(tier.ProbeKey(t.at.Cluster, t.repair.ID), 1, 1, func([]byte) error { return nil }, func(err error) {
			switch {
			case err != nil:
				t.repair.finish(fmt.Errorf("its leader, broker %v, reaches another store than the broker that you are "+
					"connected to; check their endpoints", t.r.shared.node))
				t.r.endTask(nil)
			case t.needsManifest():
				t.list(t.checkCopiedObjects)
			default:
				t.endBucketCheck(nil)
			}
		})
	})
}

func (t *tierTask) checkCopiedObjects() {
	manifest := tier.Listed{Name: t.state.Name, Size: int64(t.state.ManifestSize)}
	if newer, found := t.newerManifest(); found && t.repair.adopts() {
		manifest = newer
	} else if !t.listing.HasManifest(t.state) {
		t.endBucketCheck(fmt.Errorf("%s does not exist", t.at.URL(t.at.ManifestKey(t.state.Name))))
		return
	}
	t.downloadManifest(manifest, func(m *tier.Manifest, _ tier.State, err error) {
		if err == nil {
			err = t.describeMissing(t.listing.Missing(m, t.logStart()))
		}
		t.endBucketCheck(err)
	})
}

func (t *tierTask) endBucketCheck(missing error) {
	if missing != nil {
		missing = fmt.Errorf("%w; copy all objects there first, or, if they are lost, run `troupe tier takeover %s "+
			"--accept-loss`", missing, t.at.Bucket)
	}
	t.repair.finish(missing)
	t.r.endTask(nil)
}
