package console

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/position"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// lossPage asks before a change of a topic's setting that deletes records.
type lossPage struct {
	Path, Setting, Value string
	Durations            []string
	Loss                 loss.Loss
	Shown                shownLoss
	Readers              groupTable
}

// lossOf returns what a change of settings would delete. That is nothing if the broker will reject it.
func (v *visit) lossOf(change *protocol.AlterTopicRequest) (loss.Loss, error) {
	if !v.rightsOn(catalog.ResourceTopic, change.Topic).Settings {
		return loss.Loss{}, nil
	}
	t, err := v.describeTopic(change.Topic)
	if errors.Is(err, protocol.CodeNotAuthorized) { // the change itself does not need that permission
		return loss.Loss{}, nil
	} else if err != nil || internal(t.TopicID) {
		return loss.Loss{}, err
	}
	l, err := loss.Counter{Now: time.Now(), OffsetsAt: v.offsetsAtTime}.OfAlteration(t, change.Settings, change.Unset)
	if err != nil {
		return l, &formError{partitions.Reason(err, catalog.ErrProtected)}
	}
	return l, nil
}

func (v *visit) offsetsAtTime(topic string, at time.Time, numbers []int32) []protocol.ListedOffset {
	req, resp := new(protocol.ListOffsetsRequest), new(protocol.ListOffsetsResponse)
	for _, n := range numbers {
		req.Partitions = append(req.Partitions, position.Position{Kind: position.Time, Time: at}.Lookup(topic, n))
	}
	if v.request(v.r.Context(), req, resp) != nil {
		return nil
	}
	return resp.Partitions
}

// confirmLoss shows what the setting in the form would delete, and asks for the topic's name.
func (v *visit) confirmLoss(change *protocol.AlterTopicRequest, l loss.Loss) error {
	if v.form("typed") != "" && !v.typed(l.Topic) {
		v.setFormError(&formError{"setting not changed: the name you typed does not match the topic name"})
	}
	if clients := v.clientsOf(l.Topic); clients != nil {
		l.Uses = clients.Uses
	}
	p := &lossPage{
		Path: topicPath(l.Topic), Setting: v.form("setting"), Value: v.form("value"),
		Durations: loss.Durations(catalog.Settings(), change.Settings), Loss: l, Shown: v.showLoss(l),
	}
	var err error
	if p.Readers, err = v.topicGroups(l.Topic); err != nil {
		return err
	}
	flag := " --set " + shell(p.Setting+"="+p.Value)
	if p.Value == "" {
		flag = " --unset " + shell(p.Setting)
	}
	command := "topic alter " + shell(l.Topic) + flag + " --dry-run"
	return v.show("loss", &pageData{Title: "Delete records?", Section: "topics", Command: command, Data: p})
}
