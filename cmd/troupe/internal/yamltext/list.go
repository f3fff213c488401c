package yamltext

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// JoinList returns the items of a YAML list, separated by commas. It reports false if the node is
// not a list of single values.
func JoinList(node *yaml.Node) (string, bool) {
	if node.Kind != yaml.SequenceNode {
		return "", false
	}
	items := make([]string, len(node.Content))
	for i, item := range node.Content {
		if item.Kind != yaml.ScalarNode {
			return "", false
		}
		items[i] = item.Value
	}
	return strings.Join(items, ","), true
}
