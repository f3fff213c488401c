package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// subjectPage shows one version of a subject, and lists the versions around it.
type subjectPage struct {
	Name, Topic, Format string
	Shown               *schemaclient.Version
	Created             id.Timestamp
	Text                part
	Metadata, Rules     *part
	Compatibility, Mode subjectSetting
	Versions            []versionRow // newest first
	Total               int
	Previous            int // the version before the shown one, or 0
	Newer, Older        int // versions beyond the list, or 0
}

// subjectSetting is the value that applies to a subject. It is "" if it could not be read.
type subjectSetting struct {
	Value     string
	Inherited bool
}

const versionsShown = 20

// subjectPath returns the URL of a version, or of the latest one if version is not positive.
func subjectPath(subject string, version int) string {
	query := url.Values{"name": {subject}}
	if version > 0 {
		query.Set("version", strconv.Itoa(version))
	}
	return "/subject?" + query.Encode()
}

// loadVersion reads the version that a parameter of the URL names; by default, the latest.
func (v *visit) loadVersion(ctx context.Context, parameter string) (*schemaclient.Version, error) {
	query := v.r.URL.Query()
	if query.Get("name") == "" {
		return nil, protocol.NewError(protocol.CodeInvalidRequest, "the URL names no subject")
	}
	number, err := parseVersion(query.Get(parameter))
	if err != nil {
		return nil, protocol.NewError(protocol.CodeInvalidRequest, "%v", err)
	}
	return v.registryClient().Version(ctx, query.Get("name"), number, true)
}

func parseVersion(text string) (int, error) {
	if text = strings.TrimSpace(text); text == "" || text == "latest" {
		return schemaclient.Latest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return 0, &formError{"invalid version " + strconv.Quote(oneLine(text, 20)) + ": must be a positive number or latest"}
	}
	return int(n), nil
}

func (v *visit) subject() error {
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.page)
	defer cancel()
	shown, err := v.loadVersion(ctx, "version")
	if err != nil {
		return err
	}
	name := shown.Subject // differs from the URL's for an alias
	p := &subjectPage{
		Name: name, Topic: v.topicFor(name), Format: formatName(shown.Type), Shown: shown, Created: createdAt(shown),
		Text: schemaSource(shown.Text).part(wholeBytes), Metadata: jsonPart(shown.Metadata), Rules: jsonPart(shown.RuleSet),
	}
	// Without this permission, the user sees the version because a readable schema references it.
	if v.identity.MaySubject(v.broker.Catalog().Security, catalog.OperationRead, name) {
		c := v.registryClient()
		numbers, err := c.Versions(ctx, name, true)
		if err != nil {
			return err
		}
		p.Compatibility.Value, p.Compatibility.Inherited, _ = c.Compatibility(ctx, name) // shown as unknown
		p.Mode.Value, p.Mode.Inherited, _ = c.Mode(ctx, name)
		p.listVersions(numbers)
		v.loadDetails(p.Versions)
	}
	command := fmt.Sprintf("schema show %s --version %d", shell(name), shown.Version)
	if shown.Deleted {
		command += " --deleted"
	}
	return v.show("subject", &pageData{Title: name, Section: "schemas", Command: command, Data: p})
}

// listVersions lists the page of versions that has the shown one. numbers are ascending.
func (p *subjectPage) listVersions(numbers []int) {
	slices.Reverse(numbers)
	number := func(i int) int {
		if i < 0 || i >= len(numbers) {
			return 0
		}
		return numbers[i]
	}
	at := max(0, slices.Index(numbers, p.Shown.Version))
	first := at - at%versionsShown
	p.Total, p.Previous, p.Newer, p.Older = len(numbers), number(at+1), number(first-1), number(first+versionsShown)
	for i := first; i < min(first+versionsShown, len(numbers)); i++ {
		p.Versions = append(p.Versions, versionRow{Subject: p.Name, Version: numbers[i], Previous: number(i + 1)})
	}
}

// schemaSource classifies the text of a schema, so that JSON gets indented.
func schemaSource(source string) decoded {
	if json.Valid([]byte(source)) {
		return decoded{asJSON, source}
	}
	return decoded{text, source}
}

func jsonPart(raw json.RawMessage) *part {
	if len(raw) == 0 {
		return nil
	}
	p := schemaSource(string(raw)).part(wholeBytes)
	return &p
}
