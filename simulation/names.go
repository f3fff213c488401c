package simulation

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/timeline"
)

// names translates internal IDs to the names that users know. It only reads the run.
type names struct {
	world  *World
	topics map[id.TopicID]string // includes deleted topics
}

func newNames(w *World) *names {
	return &names{world: w, topics: map[id.TopicID]string{
		catalog.TopicID: string(catalog.Name), groups.TopicID: string(groups.TopicName),
		transactions.TopicID: string(transactions.TopicName), schemas.TopicID: string(schemas.TopicName),
	}}
}

// topic returns a topic's name, or its ID if no client or broker knows it.
func (n *names) topic(t id.TopicID) string {
	if name, known := n.topics[t]; known {
		return name
	}
	for _, b := range n.world.cluster.brokers {
		if b.node == nil {
			continue
		}
		if s := b.node.Router().Catalog(); s != nil && s.Topics.At(t) != nil {
			n.topics[t] = string(s.Topics.At(t).Name)
			return n.topics[t]
		}
	}
	return t.String()
}

// partition returns a name such as "orders/0".
func (n *names) partition(p id.Partition) string {
	return timeline.PartitionName(n.topic(p.Topic), p.Number)
}

// node returns the name of the broker that has or had a node ID, or the ID if none did.
func (n *names) node(node id.Node) string {
	c := n.world.cluster
	if node >= firstNode {
		renewal, number := uint64(node-firstNode)/nodesPerRenewal, int(uint64(node-firstNode)%nodesPerRenewal)
		if renewal <= uint64(c.renewed) && number < len(c.brokers) {
			return engine.BrokerName(number)
		}
	}
	return node.String()
}

// replica returns the name of the broker on which a replica was created, or "" if there is none.
func (n *names) replica(digits string) string {
	r, _ := strconv.ParseUint(digits, 10, 64) // on overflow, no replica has the result
	if node := n.world.replicas.nodeOf(id.Replica(r)); node != 0 {
		return n.node(node)
	}
	return ""
}

// idForms lists the forms in which IDs appear in the messages of brokers and checks. Each function
// gets the submatches, and returns the replacement, or "" to keep the text.
var idForms = []struct {
	pattern *regexp.Regexp
	replace func(n *names, m []string) string
}{
	{regexp.MustCompile(`\b(?:broker |node )?([0-9a-f]{16})\b`), func(n *names, m []string) string {
		node, err := id.ParseNode(m[1])
		if err != nil || n.node(node) == m[1] {
			return ""
		}
		return n.node(node)
	}},
	{regexp.MustCompile(`\breplicas (\d+) and (\d+)\b`), func(n *names, m []string) string {
		if one, other := n.replica(m[1]), n.replica(m[2]); one != "" && other != "" {
			return one + "'s and " + other + "'s replicas"
		}
		return ""
	}},
	{regexp.MustCompile(`\breplica([ =])(\d+)\b`), func(n *names, m []string) string {
		switch broker := n.replica(m[2]); {
		case broker == "":
			return ""
		case m[1] == "=":
			return "replica=" + broker
		default:
			return broker + "'s replica"
		}
	}},
	// A topic's ID after its name, a replica's directory or actor, or a topic's ID alone.
	{regexp.MustCompile(`(\S+)(?: \(t\d+\)|  id=t\d+\b)|(^|[^\w.-])t(\d+)(?:(?:-p|/)(\d+)-r\d+|((?:[\w-]|\.\w)*))`), (*names).replaceTopic},
}

func (n *names) replaceTopic(m []string) string {
	named, before, digits, number, suffix := m[1], m[2], m[3], m[4], m[5]
	if named != "" {
		return named
	}
	topic, err := strconv.ParseUint(digits, 10, 64)
	_, isName := n.world.requested["t"+digits]
	if err != nil || number == "" && (isName || suffix != "" || before == "/") {
		return "" // it is a user's name for a topic or a file
	}
	if number != "" {
		number = "/" + number
	}
	return before + n.topic(id.TopicID(topic)) + number
}

// rewrite replaces the IDs of topics, brokers and replicas in a message with names. Brokers and
// checks know only IDs, and often format them into nested errors, so the text is all there is.
func (n *names) rewrite(text string) string {
	if n == nil || !strings.ContainsAny(text, "0123456789") {
		return text
	}
	for _, form := range idForms {
		text = form.pattern.ReplaceAllStringFunc(text, func(match string) string {
			if replacement := form.replace(n, form.pattern.FindStringSubmatch(match)); replacement != "" {
				return replacement
			}
			return match
		})
	}
	return text
}

// moment matches the result of oracle.Moment, after the space that precedes it.
var moment = regexp.MustCompile(` +\d+\.\d{6}\b`)

// shiftMoments makes the times in a check's message relative to origin, as they are in the trace.
func shiftMoments(text string, origin time.Duration) string {
	return moment.ReplaceAllStringFunc(text, func(match string) string {
		seconds, _ := strconv.ParseFloat(strings.TrimSpace(match), 64) // the pattern is a valid number
		return " " + strconv.FormatFloat(seconds-origin.Seconds(), 'f', 6, 64) + "s"
	})
}
