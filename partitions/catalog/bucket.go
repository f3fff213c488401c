package catalog

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// RemoteStorageURL is the cluster setting that names the bucket of tiered storage.
const RemoteStorageURL = "remote.storage.url"

var bucketSetting = Setting{
	Name: RemoteStorageURL, Type: TypeString, Unit: "name", Range: "s3://BUCKET/PREFIX", since: Tiering,
	Description: "the bucket for tiered storage; only the operator can change it, and only to a bucket that has " +
		"all tiered records",
	check: checkBucketURL, unquoted: true,
}

// TierBucket returns the URL of the bucket for tiered storage, or "" if there is none.
func (s *State) TierBucket() string { return s.ClusterSettings[RemoteStorageURL] }

// IsTierBucket reports whether a URL names the bucket for tiered storage.
func (s *State) IsTierBucket(url string) bool {
	return strings.TrimSuffix(url, "/") == strings.TrimSuffix(s.TierBucket(), "/")
}

// NewBucket returns the URL with which the command replaces the bucket, or "".
func (c AlterSettings) NewBucket(s *State) string {
	url, err := bucketSetting.Canonical(c.Set[RemoteStorageURL])
	if c.Scope != ScopeCluster || err != nil || s.IsTierBucket(url) {
		return ""
	}
	return url
}

// IsOperatorSetting reports whether only the operator may change a cluster setting: those that control
// logins, and the one that decides where records go.
func IsOperatorSetting(name string) bool { return isOIDCSetting(name) || name == RemoteStorageURL }

var (
	bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)
	notABucket = regexp.MustCompile(`^(\d+\.){3}\d+$|\.\.|\.-|-\.`)
)

// checkBucketURL accepts only URLs that the brokers' S3 client accepts. It has its own rules, because
// they must not change with a library's.
func checkBucketURL(value string) error {
	rest, ok := strings.CutPrefix(value, "s3://")
	bucket, prefix, _ := strings.Cut(rest, "/")
	prefix = strings.TrimSuffix(prefix, "/")
	ambiguous := func(part string) bool { return part == "" || part == "." || part == ".." }
	switch {
	case !ok || bucket == "":
		return errors.New("must be s3://BUCKET/PREFIX")
	case strings.ContainsAny(bucket, ":@") && strings.Contains(rest, "@"):
		return errors.New("must not contain credentials; give them to each broker instead")
	case strings.Contains(rest, "?"):
		return errors.New("takes no parameters; the endpoint and the region are settings of each broker")
	case strings.Contains(bucket, ":") || strings.HasSuffix(bucket, ".amazonaws.com"):
		return errors.New("must name a bucket, not a server; the endpoint is a setting of each broker")
	case !bucketName.MatchString(bucket) || notABucket.MatchString(bucket):
		return errors.New("a bucket name has 3 to 63 letters, digits, dots and hyphens, and is not an IP address")
	case prefix != "" && slices.ContainsFunc(strings.Split(prefix, "/"), ambiguous):
		return errors.New(`the prefix must not have an empty part, "." or ".."`)
	case !utf8.ValidString(prefix) || strings.ContainsFunc(prefix, unicode.IsControl):
		return errors.New("the prefix must be UTF-8 without control characters")
	}
	return nil
}

// checkTieredTopics rejects cluster settings that would cut topics off from their objects, or compact
// a topic that is Tiered.
func (s *State) checkTieredTopics(settings map[string]string) error {
	moved := !s.IsTierBucket(settings[RemoteStorageURL])
	in := inheritedFrom(settings)
	for t := range s.Topics.Values() {
		if !t.Tiered {
			continue
		}
		if moved {
			return fmt.Errorf("%s cannot be changed while the bucket may hold records of topic %q; from feature "+
				"level %d on it can be replaced, but not removed: %w", RemoteStorageURL, t.Name, Safeguards, ErrInvalidSetting)
		}
		changed := *t
		changed.Inherited = in.of(t)
		if changed.checkNotCompacted() != nil {
			return fmt.Errorf("topic %q has used tiered storage and cannot be compacted; set %s=%s on it before you "+
				"change the default: %w", t.Name, CleanupPolicy, policyDelete, ErrInvalidSetting)
		}
	}
	for d := range s.Deleted.Values() {
		if moved && d.Topic.Tiered {
			return fmt.Errorf("%s cannot be removed while the bucket may hold records of the deleted topic %q; purge "+
				"it first: %w", RemoteStorageURL, d.Topic.Name, ErrInvalidSetting)
		}
	}
	if moved && len(s.Purging) > 0 {
		return fmt.Errorf("%s cannot be changed until the objects of deleted topics (%d) have been removed from the "+
			"bucket; try again later, or leave them there with `troupe tier abandon`: %w",
			RemoteStorageURL, len(s.Purging), ErrInvalidSetting)
	}
	return nil
}
