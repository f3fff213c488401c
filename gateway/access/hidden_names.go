package access

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// HiddenName replaces a name that a client may not learn.
const HiddenName = "[name hidden]"

// nameInText matches a quoted string, or a word that could be a topic's name.
var nameInText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[\w.-]+`)

// HideNames returns the cluster's problems or notices without the names of the topics and groups that an ACL
// denies the client to describe. Those texts come from all brokers, and quote the name of every group.
func (i *Identity) HideNames(s *catalog.State, lines []string) []string {
	if len(lines) == 0 || !slices.ContainsFunc(s.Security.Rules, func(r catalog.Rule) bool { return r.Permission == catalog.PermissionDeny }) {
		return lines
	}
	denied := func(of catalog.ResourceType, name string) bool {
		return i.Denies(s.Security, catalog.OperationDescribe, of, name)
	}
	var hide func(string) string
	hide = func(text string) string {
		name, err := strconv.Unquote(text)
		quoted := err == nil
		if !quoted {
			name = text
		}
		group := strings.TrimPrefix(name, catalog.RedrivePrefix)
		if (quoted || s.Topic(id.Topic(name)) != nil) && denied(catalog.ResourceTopic, name) ||
			(quoted || s.Queue(group) != nil) && denied(catalog.ResourceGroup, group) {
			return HiddenName
		}
		if word, found := strings.CutSuffix(text, "."); found { // the end of a sentence
			return hide(word) + "."
		}
		return text
	}
	shown := make([]string, len(lines))
	for n, line := range lines {
		shown[n] = nameInText.ReplaceAllStringFunc(line, hide)
	}
	return shown
}
