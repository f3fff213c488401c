package objectstore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// lifecycleXML is a bucket's lifecycle configuration. minio-go's type for it drops unknown elements, and
// all but one of a rule's transitions.
type lifecycleXML struct {
	Rule  []ruleXML
	Other []xml.Name `xml:",any"`
}

type ruleXML struct {
	ID, Status, Prefix string
	Filter             struct {
		filterXML
		And filterXML
	}
	Expiration, AllVersionsExpiration expirationXML
	Transition                        []struct{ StorageClass string }
	NoncurrentVersionExpiration       struct{ NoncurrentDays int }
	Other                             []xml.Name `xml:",any"`
}

type filterXML struct {
	Prefix string
	Tag    struct{ Key string }
}

type expirationXML struct {
	Days  int
	Date  string
	Other []xml.Name `xml:",any"`
}

var (
	// harmlessElements do nothing to current objects.
	harmlessElements = []string{
		"AbortIncompleteMultipartUpload", "NoncurrentVersionTransition", "DelMarkerExpiration",
		"ExpiredObjectDeleteMarker", "ExpiryUpdatedAt",
	}
	archiveClasses  = []string{"GLACIER", "DEEP_ARCHIVE"}
	readableClasses = []string{"STANDARD", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR"}
)

func (b *bucket) LifecycleRules(ctx context.Context) ([]LifecycleRule, error) {
	var c lifecycleXML
	err := b.retry(ctx, opLifecycle, "", func() error {
		var body bytes.Buffer
		switch _, err := b.client.GetBucketLifecycle(context.WithValue(ctx, bodyCopyKey{}, &body), b.name); {
		case response(err).Code == "NoSuchLifecycleConfiguration":
			return nil
		case err != nil:
			return err
		}
		return xml.Unmarshal(body.Bytes(), &c)
	})
	if err != nil {
		return nil, err
	}
	if unknown := unknownElement(c.Other); unknown != "" {
		err = fmt.Errorf("cannot interpret %s of the lifecycle configuration", b.quote(unknown))
	}
	var rules []LifecycleRule
	for i, r := range c.Rule {
		if !r.mayApply(b.prefix) {
			continue
		}
		rule, unknown := r.effects()
		rule.ID = b.quote(r.ID)
		rules = append(rules, rule)
		if unknown != "" && !rule.Expires && !rule.Archives {
			err = fmt.Errorf("cannot interpret %s of lifecycle rule %d", b.quote(unknown), i+1)
		}
	}
	return rules, err
}

// mayApply reports whether the rule may apply to objects below a prefix.
func (r ruleXML) mayApply(prefix string) bool {
	f := r.Filter
	own := cmp.Or(f.Prefix, f.And.Prefix, r.Prefix)
	tagged := f.Tag.Key != "" || f.And.Tag.Key != "" // this package sets no tags
	return r.Status != "Disabled" && !tagged && (strings.HasPrefix(prefix, own) || strings.HasPrefix(own, prefix))
}

// effects returns what the rule is known to do, and names a part of it that may do more, if there is one.
func (r ruleXML) effects() (rule LifecycleRule, unknown string) {
	rule.Expires = r.Expiration.Days > 0 || r.Expiration.Date != "" || r.AllVersionsExpiration.Days > 0
	rule.ExpiresVersions = r.Status == "Enabled" && r.NoncurrentVersionExpiration.NoncurrentDays > 0
	for _, t := range r.Transition {
		if slices.Contains(archiveClasses, t.StorageClass) {
			rule.Archives = true
		} else if !slices.Contains(readableClasses, t.StorageClass) {
			unknown = "the storage class " + t.StorageClass
		}
	}
	return rule, cmp.Or(unknown, unknownElement(slices.Concat(r.Other, r.Expiration.Other, r.AllVersionsExpiration.Other)))
}

// unknownElement names the first element that is not known to be harmless, or returns "".
func unknownElement(names []xml.Name) string {
	for _, name := range names {
		if !slices.Contains(harmlessElements, name.Local) {
			return "the element " + name.Local
		}
	}
	return ""
}

// bodyCopyKey is the context key of a *bytes.Buffer that receives the body of a call's last response.
type bodyCopyKey struct{}

// copyBody copies a response's body as it is read, if the context asks for that.
func copyBody(ctx context.Context, resp *http.Response) {
	if to, ok := ctx.Value(bodyCopyKey{}).(*bytes.Buffer); ok {
		to.Reset()
		resp.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(resp.Body, to), resp.Body}
	}
}
