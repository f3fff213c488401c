package console

import (
	"errors"
	"slices"
	"strconv"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// deletedTopicsPage lists the topics that can be undeleted, the latest deletion first.
type deletedTopicsPage struct {
	Rows      []deletedTopicRow
	Period    string // empty if deleted topics are not kept
	Undeletes bool   // the user may undelete topics
	At        string
}

type deletedTopicRow struct {
	protocol.DeletedTopic
	Purges bool   // the user may purge it
	Name   string // in the form that undeletes it
	// Failed is set if that form was rejected, and GainsReaders if that was the reason.
	Failed, GainsReaders bool
}

func (v *visit) deletedTopics() error { return v.listDeletedTopics(nil, nil) }

// listDeletedTopics shows the page. rejected is a request that has failed for the given reason, or nil.
func (v *visit) listDeletedTopics(rejected *protocol.UndeleteTopicRequest, reason error) error {
	listed := new(protocol.ListDeletedTopicsResponse)
	if err := v.request(v.r.Context(), new(protocol.ListDeletedTopicsRequest), listed); err != nil {
		return err
	}
	p := &deletedTopicsPage{
		At: v.brokerFlag(), Undeletes: v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationAlter),
	}
	if listed.UndeleteMillis > 0 {
		p.Period = spanMillis(listed.UndeleteMillis)
	}
	for _, t := range slices.Backward(listed.Topics) {
		row := deletedTopicRow{DeletedTopic: t, Name: t.Topic, Purges: v.rightsOn(catalog.ResourceTopic, t.Topic).Delete}
		if rejected != nil && rejected.TopicID == t.TopicID {
			row.Name, row.Failed = rejected.NewName, true
			row.GainsReaders = errors.Is(reason, protocol.CodeTopicGainsReaders)
		}
		p.Rows = append(p.Rows, row)
	}
	return v.show("deleted-topics", &pageData{Title: "Deleted topics", Section: "topics", Command: "topic list --deleted", Data: p})
}

// changeDeletedTopic handles the forms of the page.
func (v *visit) changeDeletedTopic() error {
	n, err := strconv.ParseUint(v.form("topic-id"), 10, 63)
	if err != nil {
		return v.redisplay(&formError{"invalid topic ID"}, v.deletedTopics)
	}
	if v.form("action") == "purge" {
		return v.purgeDeletedTopic(v.form("topic"), id.TopicID(n))
	}
	req, resp := &protocol.UndeleteTopicRequest{
		Topic: v.form("topic"), TopicID: id.TopicID(n), NewName: v.form("name"),
		AllowNewReaders: v.form("name") != "" && v.form("accept-readers-of") == v.form("name"),
	}, new(protocol.UndeleteTopicResponse)
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return v.redisplay(err, func() error { return v.listDeletedTopics(req, err) })
	}
	return v.redirect(topicPath(resp.Topic) + "?done=undeleted")
}

func (v *visit) purgeDeletedTopic(name string, topic id.TopicID) error {
	if !v.typed(name) {
		return v.redisplay(&formError{"topic not purged: the name you typed does not match the topic name"}, v.deletedTopics)
	}
	req := &protocol.PurgeDeletedTopicRequest{Topic: name, TopicID: topic}
	if err := v.request(v.r.Context(), req, new(protocol.PurgeDeletedTopicResponse)); err != nil {
		return v.redisplay(err, v.deletedTopics)
	}
	return v.redirect("/deleted-topics?done=purged")
}

// UndeletePeriod says how long the topic could be undeleted.
func (p *topicPage) UndeletePeriod() string { return spanMillis(p.UndeleteMillis) }
