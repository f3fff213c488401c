package backup

import (
	"fmt"
	"strings"
)

// A backup has its own copy of tiered records. The restored topics upload them again, under the new
// cluster's and the new topics' IDs, so a restore neither needs nor touches the original's objects.
const (
	bucketSetting   = "remote.storage.url"
	tieringSetting  = "remote.storage.enable"
	noUploadSetting = "remote.log.copy.disable"
)

// tieredTopics returns the topics that the restore creates with tiered storage.
func (r *restoration) tieredTopics() (tiered []Topic) {
	for _, t := range r.topics {
		if !r.NoTiering && r.ids[t.Name] == 0 && t.Settings[tieringSetting] == "true" {
			tiered = append(tiered, t)
		}
	}
	return tiered
}

// filterBucket removes the bucket of tiered storage from the settings to restore, unless the operator
// restores topics that need it.
func (r *restoration) filterBucket(settings map[string]string) {
	switch bucket := settings[bucketSetting]; {
	case bucket == "": // the backup has none, or the cluster has its own
	case r.Operator && len(r.tieredTopics()) > 0:
		r.Observer.Warn(fmt.Sprintf("the backup's settings make the cluster use %s for tiered storage; the objects "+
			"of cluster %s are not used or deleted", bucket, r.manifest.Cluster))
		return
	default:
		r.Observer.Warn(fmt.Sprintf("the bucket for tiered storage is not restored; to use it, run "+
			"`troupe --secret-file FILE cluster settings --set %s=%s`", bucketSetting, bucket))
	}
	delete(settings, bucketSetting)
}

// checkTiering fails if the cluster cannot create the tiered topics.
func (r *restoration) checkTiering() error {
	var names []string
	for _, t := range r.tieredTopics() {
		names = append(names, t.Name)
		if t.Settings[noUploadSetting] == "true" {
			r.Observer.Warn(fmt.Sprintf("topic %s has %s=true, so all its records are restored to the brokers' disks",
				t.Name, noUploadSetting))
		}
	}
	if len(names) == 0 || r.target.Settings[bucketSetting] != "" || r.settings[bucketSetting] != "" {
		return nil
	}
	return fmt.Errorf("some topics (%s) use tiered storage, but the cluster has no bucket; set one with `troupe "+
		"--secret-file FILE cluster settings --set %s=s3://BUCKET/PREFIX`, or add --no-tiering to keep all their "+
		"records on the brokers' disks", strings.Join(names, ", "), bucketSetting)
}
