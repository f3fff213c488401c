package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// These synonyms are accepted in place of the words that they map to.
var (
	settingSynonyms   = map[string]string{"nodes": "brokers", "broker": "brokers"}
	conditionSynonyms = map[string]string{"write": "writes", "no-writes": "no-write"}
	verbSynonyms      = map[string]string{
		"crash": "kill", "shutdown": "stop", "power-off": "unplug", "poweroff": "unplug", "suspend": "pause",
		"freeze": "pause", "unpause": "resume", "unfreeze": "resume", "reassign": "assign", "assert": "expect",
	}
)

// relatedVerbs maps words that are not accepted to the action that the author probably means.
var relatedVerbs = map[string]string{
	"cut": "partition", "split": "partition", "block": "partition", "disconnect": "isolate", "reconnect": "heal",
	"connect": "heal", "send": "produce", "write": "produce", "publish": "produce", "read": "consume",
	"fetch": "consume", "subscribe": "consume", "add": "join", "remove": "decommission", "move": "assign",
	"delete": "trim", "truncate": "trim", "skew": "clock", "reboot": "restart", "bounce": "restart", "fail": "kill",
	"terminate": "kill", "stall": "pause", "check": "expect", "verify": "expect", "wait": "expect", "sleep": "expect",
}

// canonical returns the word that a synonym stands for, or else the word itself.
func canonical(word string, synonyms map[string]string) string { return cmp.Or(synonyms[word], word) }

// closest returns the name of which word is probably a misspelling, or "" if none is similar.
func closest(word string, names []string) string {
	best, limit := "", 1
	if len(word) >= 4 {
		limit = max(2, len(word)/3)
	}
	for _, name := range names {
		if d := catalog.EditDistance(strings.ToLower(word), strings.ToLower(name)); d <= limit && len(word) > 1 {
			best, limit = name, d-1
		}
	}
	return best
}

// unknownWord returns the error for a word that is not a key of table. It suggests a key with a
// related meaning or a similar spelling, or else lists the keys.
func unknownWord[V any](what, word string, table map[string]V, related ...map[string]string) error {
	names := slices.Sorted(maps.Keys(table))
	meanings := map[string]string{}
	for _, more := range related {
		maps.Copy(meanings, more)
	}
	near := canonical(closest(word, slices.Concat(names, slices.Sorted(maps.Keys(meanings)))), meanings)
	if near == "" {
		return fmt.Errorf("unknown %s %q: must be one of %s", what, word, strings.Join(names, ", "))
	}
	return withClosest(fmt.Errorf("unknown %s %q", what, word), near, "")
}

// misspelling is an error that suggests the intended word, so it needs no description of the syntax.
type misspelling struct{ error }

func (m misspelling) Unwrap() error { return m.error }

// withClosest formats an error, and inserts the closest match between its parts if there is one.
func withClosest(unknown error, near, rest string) error {
	if near == "" {
		return fmt.Errorf("%w%s", unknown, rest)
	}
	return misspelling{fmt.Errorf("%w (closest match: %s)%s", unknown, near, rest)}
}
