package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"

	"troupe/partitions"
)

// RemoteStorageEnable is the topic setting that turns on tiered storage.
const RemoteStorageEnable = "remote.storage.enable"

const (
	copyDisable          = "remote.log.copy.disable"
	copyLagBytes         = "remote.copy.lag.bytes"
	copyLagMillis        = "remote.copy.lag.ms"
	deleteOnDisable      = "remote.log.delete.on.disable"
	localRetentionBytes  = "local.retention.bytes"
	localRetentionMillis = "local.retention.ms"

	// sameAsTotal is the local retention that follows retention.bytes or retention.ms.
	sameAsTotal = -2
)

// tieringSettings have an effect on a topic that is or was tiered. Below Tiering no topic can be, so
// the values that earlier releases stored take effect only once a user sets RemoteStorageEnable.
var tieringSettings = []Setting{
	boolean(RemoteStorageEnable, false, "whether records that leave local retention are moved to the bucket in the "+
		"cluster setting "+RemoteStorageURL+"; a topic that was ever tiered cannot be compacted").
		revisedAt(Tiering, func(s *Setting) { s.check = checkNoTiering }),
	boolean(copyDisable, false, "stops the uploads of a tiered topic; its tiered records stay readable"),
	boolean(deleteOnDisable, false, "whether the tiered records are deleted once "+RemoteStorageEnable+" is false; "+
		"required to turn tiered storage off"),
	long(localRetentionBytes, "bytes", sameAsTotal, sameAsTotal, "size above which a partition of a tiered topic "+
		"moves its oldest records to the bucket; -2 means "+RetentionBytes+", and -1 no limit").
		from("log." + localRetentionBytes),
	long(localRetentionMillis, "ms", sameAsTotal, sameAsTotal, "age at which the records of a tiered topic are "+
		"moved to the bucket; -2 means "+RetentionMillis+", and -1 no limit").
		from("log." + localRetentionMillis),
}

func checkNoTiering(value string) error {
	if value == "true" {
		return fmt.Errorf("tiered storage needs feature level %d; run `troupe cluster status` to see what blocks "+
			"the upgrade", Tiering)
	}
	return nil
}

// isSet returns the value of a boolean setting that is false by default and has no synonym.
func (t *Topic) isSet(name string) bool { return t.Settings[name] == "true" }

// tiering returns the TierSettings of a topic that is Tiered. A restore does not suspend uploads, or
// the disks would have to hold the whole topic.
func (t *Topic) tiering() partitions.TierSettings {
	enabled := t.isSet(RemoteStorageEnable)
	s := partitions.TierSettings{
		Used: true, Upload: enabled && !t.isSet(copyDisable), Discard: !enabled && t.isSet(deleteOnDisable),
		SegmentBytes: t.number(segmentBytes), SegmentMillis: t.number(segmentMillis),
	}
	if s.Upload {
		s.Local.Millis, s.Local.ByAge = t.localLimit(localRetentionMillis, RetentionMillis)
		s.Local.Bytes, s.Local.BySize = t.localLimit(localRetentionBytes, RetentionBytes)
	}
	return s
}

// localLimit returns a limit of local retention. ok is false unless records reach it before they are
// deleted. As in Kafka, an empty cleanup.policy deletes nothing, but still limits the local records.
func (t *Topic) localLimit(localName, totalName string) (limit int64, ok bool) {
	local, total := t.number(localName), t.number(totalName)
	if local == sameAsTotal {
		local = total
	}
	if total < 0 || !strings.Contains(t.value(CleanupPolicy), policyDelete) {
		total = math.MaxInt64
	}
	if local < 0 || local >= total {
		return 0, false
	}
	return local, true
}

// checkTiering applies the rules for a topic that is Tiered. Other topics may hold any combination
// of these settings, as they could before tiered storage existed.
func (t *Topic) checkTiering() error {
	if !t.Tiered {
		return nil
	}
	err := t.checkNotCompacted()
	// A copy takes any limits that its original had. A change of a cluster's defaults can cause those.
	if t.isSet(RemoteStorageEnable) && t.Restore.Phase != RestoreLoading {
		err = cmp.Or(err, t.checkLocalLimit(localRetentionBytes, RetentionBytes, copyLagBytes),
			t.checkLocalLimit(localRetentionMillis, RetentionMillis, copyLagMillis))
	}
	if err != nil {
		return fmt.Errorf("%v: %w", err, ErrInvalidSetting)
	}
	return nil
}

// checkNotCompacted rejects compaction, which would not see the records in the bucket.
func (t *Topic) checkNotCompacted() error {
	switch {
	case !t.LegacyPolicy && !strings.Contains(t.value(CleanupPolicy), policyCompact):
		return nil
	case t.isSet(RemoteStorageEnable):
		return errors.New("tiered storage only supports topics with cleanup.policy=delete or an empty cleanup.policy")
	}
	return errors.New("a topic that has used tiered storage cannot be compacted; copy its records to a new topic")
}

// checkLocalLimit applies Kafka's rules for local retention, by size or by age.
func (t *Topic) checkLocalLimit(localName, totalName, lagName string) error {
	local, total, lag := t.number(localName), t.number(totalName), t.number(lagName)
	if local == sameAsTotal {
		local = total
	}
	switch {
	case total >= 0 && local < 0:
		return fmt.Errorf("%s must not be -1 (no limit) while %s is %d", localName, totalName, total)
	case total >= 0 && local > total:
		return fmt.Errorf("%s=%d must not be above %s=%d", localName, local, totalName, total)
	case local >= 0 && lag > local:
		return fmt.Errorf("%s=%d must not be above %s, which is %d", lagName, lag, localName, local)
	case t.isSet(copyDisable) && local != total:
		return fmt.Errorf("with %s=true, %s must be -2 or equal to %s, because no more records are uploaded",
			copyDisable, localName, totalName)
	}
	return nil
}

// checkDisabling rejects a change that turns tiered storage off without saying what happens to the
// tiered records.
func checkDisabling(before, after *Topic) error {
	if before.isSet(RemoteStorageEnable) && !after.isSet(RemoteStorageEnable) && !after.isSet(deleteOnDisable) {
		return fmt.Errorf("tiered storage cannot be turned off without deleting the tiered records: to keep them and "+
			"stop uploading, set %[1]s=true and %[2]s=true; to delete them, set %[1]s=false and %[3]s=true: %[4]w",
			RemoteStorageEnable, copyDisable, deleteOnDisable, ErrInvalidSetting)
	}
	return nil
}

// admitTiered checks that a new or altered topic may start to use the bucket.
func (s *State) admitTiered(t *Topic) error {
	switch was := s.Topics.At(t.ID); {
	case !t.Tiered || was != nil && was.Tiered:
		return nil
	case t.ID < FirstUserTopic:
		return fmt.Errorf("internal topic %q cannot use tiered storage: %w", t.Name, ErrInvalidSetting)
	case s.TierBucket() == "":
		return fmt.Errorf("tiered storage is disabled in this cluster: to use %s=true, the operator must first run "+
			"`troupe --secret-file FILE cluster settings --set %s=s3://BUCKET/PREFIX`: %w",
			RemoteStorageEnable, RemoteStorageURL, ErrInvalidSetting)
	case len(s.Purging) >= maxPurging:
		return fmt.Errorf("no further topic can use tiered storage until the objects of %d deleted topics have been "+
			"removed from the bucket: %w", len(s.Purging), ErrInvalidSetting)
	}
	return nil
}
