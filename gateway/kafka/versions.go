package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
)

var apiVersionsAPI = api{
	key: keyApiVersions, name: "ApiVersions", minVersion: 0, maxVersion: 5, flexible: 3,
	shape: []field{text.from(3), text.from(3), text.from(5), fixed(4).from(5)},
	needs: access.Needs{Anyone: true}, beforeLogin: true,
	ordering: exclusive,
	onRead:   noteClientAge,
	serve:    by((*Session).apiVersions),
}

// apiVersions tells what is carried out here.
func (s *Session) apiVersions(c *call, r *kmsg.ApiVersionsRequest) {
	answer := r.ResponseKind().(*kmsg.ApiVersionsResponse)
	answer.ErrorCode = s.checkIdentity(r)
	if answer.ErrorCode == codeNone {
		answer.ApiKeys = s.advertised()
		describeFeatures(answer, s.terms.Broker.Catalog())
	}
	c.reply(answer)
}

// codeRebootstrapRequired makes a client drop its metadata and return to its bootstrap addresses.
const codeRebootstrapRequired int16 = 129

// checkIdentity returns a code if the client meant to connect to another cluster or broker, as
// happens when an address is reused. Clients say so from version 5 on.
func (s *Session) checkIdentity(r *kmsg.ApiVersionsRequest) int16 {
	switch {
	case r.Version < 5 || r.ClusterID == nil && r.NodeID == -1:
		return codeNone
	case r.ClusterID == nil || r.NodeID == -1:
		return codeInvalidRequest
	}
	view := s.numbers.Look(s.terms.Broker)
	if *r.ClusterID != view.Cluster.String() || view.numbers != nil && r.NodeID != view.number(view.Self) {
		return codeRebootstrapRequired
	}
	return codeNone
}

// refuseVersion answers an ApiVersions that is newer than this broker, in the oldest form, which every client reads. It comes again in a
// version that is on the list.
func (s *Session) refuseVersion(c *call) {
	c.version = 0
	answer := kmsg.NewPtrApiVersionsResponse()
	answer.ErrorCode, answer.ApiKeys = codeUnsupportedVersion, s.advertised()
	c.reply(answer)
}

// advertised lists the table of APIs as clients are told of it.
func (s *Session) advertised() []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, len(s.apis))
	for i, a := range s.apis {
		keys[i] = kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.minVersion, MaxVersion: a.maxVersion}
	}
	return keys
}
