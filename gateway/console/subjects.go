package console

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// subjectsPage is one page of the list of subjects.
type subjectsPage struct {
	pager
	Order      *listOrder
	Rows       []versionRow // the latest version of each subject
	Total      int
	Restricted bool // there may be subjects that the user cannot see
	At         string
}

// versionRow is a version in a list. ID is 0 if its details were not loaded in time.
type versionRow struct {
	Subject, Format string
	Version, ID     int
	Created         id.Timestamp
	Deleted         bool
	Topic           string // whose keys or values use the subject, or ""
	Previous        int    // the version before it, or 0
}

const subjectsShown = 50

func (v *visit) subjects() error {
	c := v.broker.Catalog()
	p := &subjectsPage{
		Order: readOrder[string](v.r.URL, "/schemas", nil), At: v.brokerFlag(),
		Restricted: !v.identity.MayCluster(c.Security, catalog.OperationAlter),
	}
	var names []string
	if v.checkRegistry() == nil {
		ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.page)
		defer cancel()
		// The registry reads all names for every request, so one request is cheaper than pages.
		if err := v.registryClient().Do(ctx, http.MethodGet, "/subjects", nil, &names); err != nil {
			return err
		}
	}
	p.Total = len(names)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, p.Order.Filter) })
	names, p.pager = paginate(names, subjectsShown, p.Order, v.r.URL)
	for _, name := range names {
		p.Rows = append(p.Rows, versionRow{Subject: name, Version: schemaclient.Latest, Topic: v.topicFor(name)})
	}
	v.loadDetails(p.Rows)
	return v.show("subjects", &pageData{Title: "Schemas", Section: "schemas", Command: "schema list", Data: p})
}

// loadDetails completes as many rows as it can within the timeout.
func (v *visit) loadDetails(rows []versionRow) {
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.details)
	defer cancel()
	for i := range rows {
		row := &rows[i]
		if one, err := v.registryClient().Version(ctx, row.Subject, row.Version, true); err == nil {
			row.Version, row.ID, row.Format = one.Version, one.ID, formatName(one.Type)
			row.Created, row.Deleted = createdAt(one), one.Deleted
		}
	}
}

// createdAt returns when a version was registered, or -1 if that is unknown.
func createdAt(v *schemaclient.Version) id.Timestamp {
	if v.Created == 0 {
		return -1
	}
	return id.Timestamp(v.Created)
}

// topicFor returns the topic that a subject is named after, if it exists and the user may see it.
func (v *visit) topicFor(subject string) string {
	topic := topicOf(subject)
	if topic == "" || v.broker.Catalog().Topic(id.Topic(topic)) == nil || !v.mayDescribe(catalog.ResourceTopic, topic) {
		return ""
	}
	return topic
}

// topicSubjects is the section of a topic's page that links to its subjects.
type topicSubjects struct {
	Names   []string
	Problem string
}

// subjectsSection returns nil if there is nothing to show. Live updates do not renew the section,
// so they do not call the registry.
func (v *visit) subjectsSection(topic string) *topicSubjects {
	if v.r.Header.Get("Accept") == events {
		return nil
	}
	switch names, err := v.subjectsOf(topic); {
	case err != nil:
		return &topicSubjects{Problem: reasonOf(err)}
	case len(names) > 0:
		return &topicSubjects{Names: names}
	}
	return nil
}
