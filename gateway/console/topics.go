package console

import (
	"cmp"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topicsPage is one page of the list of topics.
type topicsPage struct {
	Stale bool // the list may lack recent changes
	pager
	Order    *listOrder
	Topics   []topicRow
	Total    int
	Max      int64 // bytes of the largest
	Form     topicForm
	Settings []catalog.Setting
	Copies   []string // the choices for the replication factor
	Policies []string
	Creates  bool // the user may create topics
	At       string
}

// topicRow is a topic in the list. Known is false if it was not measured.
type topicRow struct {
	Name                 string
	Partitions, Replicas int
	Known, Compacted     bool
	Records, Bytes       int64
	Uncounted            int // partitions that Records and Bytes omit
	Tiered               bool
	TieredBytes          int64 // not included in Bytes
	UnderReplicated      int
	Sign, Word           string
	Reads                bool // the user may read its records
	Mirror               *mirror.Status
}

// topicForm holds the fields of the form that creates a topic.
type topicForm struct {
	Name, Partitions, Replicas, Policy, Settings string
}

// Limits of the list: the topics per page, and the partitions whose leaders are queried.
const (
	topicsShown = 50
	maxMeasured = 1000
)

func (v *visit) topics() error { return v.listTopics(topicForm{Partitions: "1"}) }

func (v *visit) listTopics(form topicForm) error {
	if _, err := v.clusterView(); err != nil {
		return err
	}
	all := new(protocol.MetadataResponse)
	if err := v.request(v.r.Context(), &protocol.MetadataRequest{}, all); err != nil {
		return err
	}
	p := &topicsPage{
		Order: readOrder(v.r.URL, "/topics", topicColumns), Total: len(all.Topics), Stale: all.Stale, Form: form,
		Settings: catalog.Settings(), Copies: []string{"1", "3", "5"}, Policies: cleanupPolicies,
		Creates: v.mayCreate(), At: v.brokerFlag(),
	}
	rows := topicRows(all.Topics, p.Order.Filter)
	if p.Order.By != "" {
		deadline := time.Now().Add(v.sortTime)
		for i := 0; i < len(rows) && time.Now().Before(deadline); i++ {
			if err := v.measure(&rows[i]); err != nil {
				return err
			}
		}
		p.Order.Unmeasured = sortRows(rows, topicColumns[p.Order.By])
	}
	p.Topics, p.pager = paginate(rows, topicsShown, p.Order, v.r.URL)
	for sum, i := 0, 0; i < len(p.Topics); i++ {
		row := &p.Topics[i]
		row.Reads = v.rightsOn(catalog.ResourceTopic, row.Name).Read
		sum += row.Partitions
		if p.Order.By == "" && (sum <= maxMeasured || i == 0) {
			if err := v.measure(row); err != nil {
				return err
			}
		}
		p.Max = max(p.Max, row.Bytes)
	}
	v.markMirrors(p.Topics, all.Topics)
	return v.show("topics", &pageData{Title: "Topics", Section: "topics", Command: "topic list", Live: true, Data: p})
}

// topicColumns are the columns by which the list can be sorted.
var topicColumns = map[string]func(*topicRow) int64{
	"records": func(r *topicRow) int64 { return measured(r.Known, r.Records) },
	"size":    func(r *topicRow) int64 { return measured(r.Known, r.Bytes) },
}

// topicRows returns an unmeasured row for each topic whose name contains filter.
func topicRows(all []protocol.MetadataTopic, filter string) (rows []topicRow) {
	for _, t := range all {
		if !strings.Contains(t.Topic, filter) {
			continue
		}
		row := topicRow{Name: t.Topic, Partitions: len(t.Partitions), Sign: "off", Word: "not checked"}
		for _, one := range t.Partitions {
			row.Replicas = max(row.Replicas, len(one.Replicas))
		}
		rows = append(rows, row)
	}
	return rows
}

// measure fills in a topic's size and health from its leaders.
func (v *visit) measure(row *topicRow) error {
	t, err := v.describeTopic(row.Name)
	if brokerErr := (*protocol.Error)(nil); errors.As(err, &brokerErr) { // for example, deleted meanwhile
		row.Word = brokerErr.Name
		return nil
	}
	if err != nil {
		return err
	}
	row.Known, row.Sign, row.Word = true, "good", "healthy"
	row.Partitions, row.Compacted, row.Uncounted = len(t.Partitions), t.Compacted, loss.OfTopic(t).Uncounted
	worst := 0
	for i := range t.Partitions {
		one := &t.Partitions[i]
		row.Records += one.Records()
		row.Bytes += one.Bytes
		if one.Tier != nil {
			row.Tiered, row.TieredBytes = true, row.TieredBytes+one.Tier.Bytes
		}
		if one.UnderReplicated() {
			row.UnderReplicated++
		}
		if s := stateOf(one); s.rank > worst {
			worst, row.Sign, row.Word = s.rank, s.Sign, s.Word
		}
	}
	return nil
}

// describePage is the max number of partitions per DescribeTopic request. The response for the
// largest compacted topics would exceed protocol.MaxElements.
const describePage = 2048

// describeTopic describes all partitions of a topic.
func (v *visit) describeTopic(name string) (*protocol.DescribeTopicResponse, error) {
	req := &protocol.DescribeTopicRequest{Topic: name, Limit: describePage}
	var all []protocol.DescribedPartition
	for {
		t := new(protocol.DescribeTopicResponse)
		if err := v.request(v.r.Context(), req, t); err != nil {
			return new(protocol.DescribeTopicResponse), err
		}
		all = append(all, t.Partitions...)
		req.TopicID, req.First = t.TopicID, int32(len(all))
		if req.First >= t.PartitionCount {
			t.Partitions = all
			return t, nil
		}
	}
}

// state is a partition's health: an icon, a label and a severity.
type state struct {
	Sign, Word string
	rank       int
}

// stateOf returns the most severe state that applies to a partition.
func stateOf(p *protocol.DescribedPartition) state {
	away, behind := 0, 0
	for _, m := range p.Members {
		switch m.State {
		case "away":
			away++
		case "behind":
			behind++
		}
	}
	switch {
	case p.CutOff:
		return state{"warn", "cut off", 4}
	case p.Leader == 0 || p.Role == "":
		return state{"bad", "offline", 5}
	case p.Problem != "":
		if p.Role == "leader" {
			return state{"bad", "unhealthy", 4}
		}
		return state{"bad", p.Role, 4}
	case away > 0:
		return state{"warn", "under-replicated (" + count(away) + " unreachable)", 3}
	case !p.Settled && len(p.Members) > 0:
		return state{"busy", "reassigning", 2}
	case behind > 0:
		return state{"busy", plural(behind, "replica") + " catching up", 1}
	}
	return state{Sign: "good", Word: "healthy"}
}

// createTopic creates the topic in the form.
func (v *visit) createTopic() error {
	form := topicForm{v.form("name"), v.form("partitions"), v.form("replicas"), v.form("policy"), v.r.FormValue("settings")}
	req := &protocol.CreateTopicRequest{Topic: form.Name, Settings: map[string]string{}}
	n, err := strconv.ParseInt(cmp.Or(form.Partitions, "1"), 10, 32)
	if err != nil {
		return v.redisplay(errNoNumber, func() error { return v.listTopics(form) })
	}
	req.Partitions = int32(n)
	if req.Settings, err = parseSettings(form.Settings); err == nil {
		if form.Replicas != "" {
			req.Settings["replicas"] = form.Replicas
		}
		if form.Policy != "" {
			req.Settings[catalog.CleanupPolicy] = form.Policy
		}
		err = v.request(v.r.Context(), req, new(protocol.CreateTopicResponse))
	}
	if err != nil {
		return v.redisplay(err, func() error { return v.listTopics(form) })
	}
	return v.redirect(topicPath(form.Name) + "?done=created")
}

// form returns a form field without surrounding white space.
func (v *visit) form(name string) string { return strings.TrimSpace(v.r.PostFormValue(name)) }

// typed reports whether the user confirmed a destructive action by typing the name, either exactly
// or as the page shows it.
func (v *visit) typed(name string) bool {
	typed := v.r.PostFormValue("typed")
	return typed == name || typed != "" && typed == oneLine(name, nameCharacters)
}

// nameCharacters is the length at which pages truncate names.
const nameCharacters = 100

// setFormError records a form, broker or registry error for display on the form's page. It returns
// false for any other error, which changing the form would not fix.
func (v *visit) setFormError(err error) bool {
	if registryErr, ok := errors.AsType[*schemaclient.Error](err); ok {
		v.status, _ = registryStatus(registryErr)
		v.problem = err.Error()
		return true
	}
	brokerErr := (*protocol.Error)(nil)
	if formErr := (*formError)(nil); !errors.As(err, &brokerErr) && !errors.As(err, &formErr) {
		return false
	}
	v.status, v.problem = 400, err.Error()
	if brokerErr != nil {
		v.status, _ = statusOf(brokerErr)
		v.problem, v.uncertain = brokerErr.Message, v.uncertain || brokerErr.Code == protocol.CodeOutcomeUnknown
	}
	return true
}

// redisplay shows a form's page again, with the error.
func (v *visit) redisplay(err error, page func() error) error {
	if !v.setFormError(err) {
		return err
	}
	return page()
}

var errNoNumber = &formError{"invalid partition count: must be a whole number"}

// formError describes invalid input in a form.
type formError struct{ text string }

// Error returns the message.
func (e *formError) Error() string { return e.text }

// parseSettings parses one name=value pair per line.
func parseSettings(text string) (map[string]string, error) {
	settings := map[string]string{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, &formError{"invalid setting " + strconv.Quote(line) + ": must be name=value"}
		}
		settings[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return settings, nil
}

func topicPath(name string) string { return "/topics/" + url.PathEscape(name) }

// topicName returns the topic in the URL.
func (v *visit) topicName() string { return v.r.PathValue("topic") }

// internal reports whether a topic is an internal one, which is read-only.
func internal(topic id.TopicID) bool { return topic < catalog.FirstUserTopic }
