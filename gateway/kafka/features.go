package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

const (
	codeInvalidUpdateVersion int16 = 95

	// metadataVersion is the metadata.version of the Kafka release whose protocol is served. Tools
	// derive the broker's release from it. It says nothing about how metadata is stored here.
	metadataVersion = 33
)

// feature is a versioned feature in Kafka's sense.
type feature struct {
	name     string
	min, max int16 // what this broker supports
	level    int16 // what the cluster has finalized; 0 means disabled
}

// features lists the supported features. Kafka's others, such as kraft.version, are left out,
// which clients read as level 0.
func features(state *catalog.State) []feature {
	return []feature{
		{"group.version", 0, 1, 1},
		{"metadata.version", metadataVersion, metadataVersion, metadataVersion},
		{"share.version", 0, 2, 2}, // with dead-letter topics
		{"streams.version", 0, 1, 1},
		{"transaction.version", 0, 2, 2}, // each request's version selects its rules, so v1 clients work too
		{"troupe.feature.level", int16(catalog.MinLevel), int16(catalog.NewestLevel), int16(state.Level)},
	}
}

// describeFeatures adds the features to an ApiVersions response. They change only with the
// cluster's feature level, which never falls, so that is their epoch.
func describeFeatures(resp *kmsg.ApiVersionsResponse, state *catalog.State) {
	resp.FinalizedFeaturesEpoch = int64(state.Level)
	for _, f := range features(state) {
		if f.min > 0 || resp.Version >= 4 { // older clients fail on a minimum of 0
			resp.SupportedFeatures = append(resp.SupportedFeatures,
				kmsg.ApiVersionsResponseSupportedFeature{Name: f.name, MinVersion: f.min, MaxVersion: f.max})
		}
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			kmsg.ApiVersionsResponseFinalizedFeature{Name: f.name, MinVersionLevel: f.level, MaxVersionLevel: f.level})
	}
}

var updateFeaturesAPI = api{
	key: 57, name: "UpdateFeatures", minVersion: 0, maxVersion: 2, flexible: 0,
	shape:    []field{fixed(4), list(text, fixed(3)), fixed(1).From(1)},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).updateFeatures),
}

// updateFeatures accepts a request only if every feature is at the requested level already.
func (s *Session) updateFeatures(c *call, r *kmsg.UpdateFeaturesRequest) {
	resp := r.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	resp.ErrorCode, resp.ErrorMessage = c.codeAndMessage(c.check())
	if resp.ErrorCode != codeNone {
		c.reply(resp)
		return
	}
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		for _, u := range r.FeatureUpdates {
			if reason := whyNotUpdated(features(seen.State), u.Feature, u.MaxVersionLevel); reason != "" {
				message := fmt.Sprintf("invalid level %d for feature %s: %s", u.MaxVersionLevel, u.Feature, reason)
				resp.ErrorCode, resp.ErrorMessage, resp.Results = codeInvalidUpdateVersion, errorMessage(message), nil
				break
			}
			resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{Feature: u.Feature})
		}
		c.reply(resp)
	})
}

// whyNotUpdated returns why a feature cannot be set to a level, or "" if it is at that level.
func whyNotUpdated(all []feature, name string, level int16) string {
	var f feature
	for _, known := range all {
		if known.name == name {
			f = known
		}
	}
	switch {
	case level == f.level:
		return ""
	case f.max == 0:
		return "Troupe does not support this feature"
	case level < f.min || level > f.max:
		return fmt.Sprintf("this broker supports levels %d to %d", f.min, f.max)
	case level < f.level:
		return fmt.Sprintf("the cluster is at level %d, and features cannot be downgraded", f.level)
	}
	return "the feature level rises automatically once all brokers support the new level; run `troupe cluster " +
		"status` to see which brokers need an upgrade"
}
