package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

var groupLagAPI = api{
	number: protocol.APIGroupLag, ordering: afterChanges,
	run:   by((*Session).groupLag),
	needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.GroupLagRequest) bool {
		return req.Topic == "" || seen.Knows(req.Topic, 0, 0)
	}),
}

// groupLag returns the lag of the groups and topics that the client may describe.
func (s *Session) groupLag(c call, req *protocol.GroupLagRequest, seen exchange.CatalogView) {
	if req.Topic != "" {
		if _, err := seen.Resolve(req.Topic, 0); err != nil {
			c.reject(s.readError(subject(req.Topic), err))
			return
		}
	}
	query := LagQuery{GroupLagRequest: *req, ShowGroup: seen.ListsGroup, ShowTopic: seen.Lists}
	MeasureLag(s.broker, query, func(report *LagReport) {
		c.replyWith(func() (protocol.Message, *protocol.Error) {
			if n := report.rows(); n > protocol.MaxLagRows {
				return nil, protocol.NewError(protocol.CodeInvalidRequest,
					"GroupLag: the response would have %d rows (one per group, topic and partition), but the limit "+
						"is %d; request fewer groups, or one topic", n, protocol.MaxLagRows)
			}
			resp := report.Response()
			resp.Err = s.readError("the lag of some groups is unknown", report.Err())
			return resp, nil
		})
	})
}
