package console

import (
	"errors"
	"slices"
	"strconv"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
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
	Taken  bool   // a live topic has its name
	// Rejected is what that form has requested in vain, or nil. GainsReaders and HasConsumers are set if
	// the form needs that acceptance.
	Rejected                   *protocol.UndeleteTopicRequest
	GainsReaders, HasConsumers bool
}

// undeletedPage has the next steps after an undeletion.
type undeletedPage struct {
	*protocol.UndeleteTopicResponse
	Path, ReplacedPath string
	Caveats, Warnings  []string
	Remedies, Choices  []loss.Remedy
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
		row.Taken = v.broker.Catalog().Topic(id.Topic(t.Topic)) != nil
		if rejected != nil && rejected.TopicID == t.TopicID {
			row.Name, row.Rejected = rejected.NewName, rejected
			row.GainsReaders = rejected.AllowNewReaders || errors.Is(reason, protocol.CodeTopicGainsReaders)
			row.HasConsumers = rejected.AllowSkips || errors.Is(reason, protocol.CodeTopicHasConsumers)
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
	// A box counts only for the name that it was shown for.
	ticked := func(box string) bool { return v.form("name") != "" && v.form(box) == v.form("name") }
	req, resp := &protocol.UndeleteTopicRequest{
		Topic: v.form("topic"), TopicID: id.TopicID(n), NewName: v.form("name"),
		AllowNewReaders: ticked("accept-readers-of"), AllowSkips: ticked("accept-skips-in"), Replace: ticked("replace"),
	}, new(protocol.UndeleteTopicResponse)
	if err := v.request(v.r.Context(), req, resp); err != nil {
		return v.redisplay(err, func() error { return v.listDeletedTopics(req, err) })
	}
	p := &undeletedPage{UndeleteTopicResponse: resp, Path: topicPath(resp.Topic), Warnings: loss.UndeleteWarnings(resp)}
	p.Remedies = loss.Remedies(resp, req.Topic, v.brokerFlag())
	if resp.Replaced == "" && len(p.Warnings)+len(p.Remedies) == 0 {
		return v.redirect(p.Path + "?done=undeleted")
	}
	from, to := v.broker.Catalog().Topic(id.Topic(resp.Replaced)), v.broker.Catalog().Topics.At(resp.TopicID)
	copying := loss.Copy{
		From: resp.Replaced, To: resp.Topic, Compacted: to == nil || to.Compacted(), Indexed: to != nil && to.Indexed(),
		SameCount: from != nil && to != nil && len(from.Partitions) == len(to.Partitions),
		Advice:    resp.Advice, Connection: v.brokerFlag(),
	}
	p.ReplacedPath, p.Caveats = topicPath(resp.Replaced), append(copying.Caveats(), loss.ClientAdvice)
	p.Choices = copying.Choices()
	return v.show("undeleted", &pageData{Title: "Topic undeleted", Section: "topics", Data: p})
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
