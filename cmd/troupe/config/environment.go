package config

import (
	"regexp"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

const environmentPrefix = "TROUPE_"

// otherVariables have the prefix but are not settings. They configure client commands or name the
// configuration file.
var otherVariables = []string{
	"TROUPE_AUTHORITY", "TROUPE_BROKER", "TROUPE_CONFIG", "TROUPE_LOGIN", "TROUPE_PASSWORD", "TROUPE_USER",
	"TROUPE_OIDC_TOKEN", "TROUPE_OIDC_TOKEN_FILE", "TROUPE_OIDC_TOKEN_URL", "TROUPE_OIDC_CLIENT_ID",
	"TROUPE_OIDC_CLIENT_SECRET", "TROUPE_OIDC_SCOPE", "TROUPE_OIDC_AUDIENCE", "TROUPE_YES",
}

// injected matches the variables that Kubernetes sets in every container for a Service named troupe
// or troupe-something. They may resemble settings, but the operator did not choose them.
var injected = regexp.MustCompile(`_SERVICE_(HOST|PORT)(_[A-Z0-9_]+)?$|_PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$`)

// readEnvironment reads the variables TROUPE_SECTION_KEY. An empty variable sets the empty value.
// An unknown variable is an error if it resembles a setting. The others are returned in ignored.
func readEnvironment(environment []string) (found []Assignment, ignored []string, err error) {
	for _, pair := range environment {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, environmentPrefix) || slices.Contains(otherVariables, name) {
			continue
		}
		if i := slices.IndexFunc(table, func(s Setting) bool { return s.Environment() == name }); i >= 0 {
			found = append(found, Assignment{Name: table[i].Name, Value: value, From: "environment " + name})
			continue
		}
		if match := resembledVariable(name); match != "" && !injected.MatchString(name) {
			return nil, nil, errorAt("environment "+name, "unknown setting; the closest match is %s", match)
		}
		ignored = append(ignored, name)
	}
	slices.Sort(ignored)
	return found, ignored, nil
}

// resembledVariable returns the variable that an unknown one was probably meant to be, or "" if it
// is unrelated. A name is related if it is in a section of the settings, or if it is, up to a typing
// error, a known variable, a flag, or a key without its section.
func resembledVariable(name string) string {
	typed := strings.ToUpper(strings.TrimPrefix(name, environmentPrefix))
	best, minDistance := "", 0
	consider := func(variable, spelling string) {
		spelling = strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(spelling))
		if d := catalog.EditDistance(typed, spelling); isTypo(typed, spelling, d) && (best == "" || d < minDistance) {
			best, minDistance = variable, d
		}
	}
	for _, s := range table {
		if s.Flag != "" {
			consider(s.Environment(), s.Flag)
		}
	}
	var inSection []string
	for _, s := range table {
		section, key, _ := strings.Cut(s.Name, ".")
		consider(s.Environment(), s.Name)
		consider(s.Environment(), key)
		if strings.HasPrefix(typed+"_", strings.ToUpper(section)+"_") {
			inSection = append(inSection, s.Environment())
		}
	}
	for _, variable := range otherVariables {
		consider(variable, strings.TrimPrefix(variable, environmentPrefix))
	}
	if best != "" {
		return best
	}
	if i := slices.IndexFunc(inSection, func(v string) bool { return strings.HasPrefix(v, name) }); i >= 0 {
		return inSection[i] // an abbreviation, such as TROUPE_DATA_DIR
	}
	return catalog.Nearest(name, inSection)
}

// isTypo reports whether typed is a plausible misspelling of a word at the given edit distance. Two
// edits turn a short word into an unrelated one, unless they only swap letters.
func isTypo(typed, word string, distance int) bool {
	const shortWord = 5
	letters := func(s string) []byte { return slices.Sorted(slices.Values([]byte(s))) }
	return distance <= 1 || distance == 2 && (len(word) > shortWord || slices.Equal(letters(typed), letters(word)))
}
