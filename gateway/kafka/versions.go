package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
)

var apiVersionsAPI = api{
	key: keyApiVersions, name: "ApiVersions", minVersion: 0, maxVersion: 5, flexible: 3,
	shape: []field{text.From(3), text.From(3), text.From(5), fixed(4).From(5)},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	onRead:   noteSoftware,
	serve:    by((*Session).apiVersions),
}

// apiVersions lists the supported APIs and versions.
func (s *Session) apiVersions(c *call, r *kmsg.ApiVersionsRequest) {
	resp := r.ResponseKind().(*kmsg.ApiVersionsResponse)
	resp.ErrorCode = s.checkIdentity(r)
	if resp.ErrorCode == codeNone {
		resp.ApiKeys = s.advertised()
		describeFeatures(resp, s.cfg.Broker.Catalog())
	}
	c.reply(resp)
}

// rejectVersion responds to an ApiVersions that is too new. It uses version 0, which every client
// can read, and the client retries with a listed version.
func (s *Session) rejectVersion(c *call) {
	c.version = 0
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode, resp.ApiKeys = codeUnsupportedVersion, s.advertised()
	c.reply(resp)
}

// advertised returns the table of APIs in the form of an ApiVersions response.
func (s *Session) advertised() []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, len(s.apis))
	for i, a := range s.apis {
		keys[i] = kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.minVersion, MaxVersion: a.maxVersion}
	}
	return keys
}
