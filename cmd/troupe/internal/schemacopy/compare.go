package schemacopy

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"troupe/gateway/tools/schemaclient"
)

// The states of a copy.
const (
	StatePending   = "pending"
	StateMirroring = "mirroring"
	StateCutOver   = "cut-over"
)

const modeImport, modeReadWrite, levelField = "IMPORT", "READWRITE", "compatibilityLevel"

// configFields are those that Troupe's registry stores.
var configFields = []string{
	levelField, "alias", "normalize", "compatibilityGroup", "defaultMetadata", "overrideMetadata", "defaultRuleSet",
	"overrideRuleSet",
}

// Report is a comparison of the two registries.
type Report struct {
	State    string `json:"state"`
	Subjects int    `json:"subjects"` // of the source
	Versions int    `json:"versions"`
	// Pending describes the versions, deletes and configs that are not copied yet.
	Pending []string `json:"pending"`
	// Conflicts describes the IDs and versions that have two meanings. They stop the copy.
	Conflicts []string `json:"conflicts"`
	// Gaps describes what cannot be copied.
	Gaps     []string `json:"gaps"`
	Warnings []string `json:"warnings"`
}

func newReport(state string) *Report {
	return &Report{State: state, Pending: []string{}, Conflicts: []string{}, Gaps: []string{}, Warnings: []string{}}
}

// Problems returns the conflicts and the gaps.
func (r *Report) Problems() []string { return slices.Concat(r.Conflicts, r.Gaps) }

func addf(list *[]string, format string, values ...any) {
	*list = append(*list, fmt.Sprintf(format, values...))
}

type versionName = schemaclient.SubjectVersion

func nameOf(v *schemaclient.Version) versionName {
	return versionName{Subject: v.Subject, Version: v.Version}
}

func describe(v *schemaclient.Version) string {
	return fmt.Sprintf("version %d of subject %q (schema ID %d)", v.Version, v.Subject, v.ID)
}

// difference is a Report with the changes that it calls for.
type difference struct {
	*Report
	source *listing
	target *schemaclient.Snapshot

	imports []*schemaclient.Version
	deletes []versionName // referrers come first
	configs []configChange
}

type configChange struct {
	subject    string
	have, want map[string]any
}

func stateOf(target *schemaclient.Snapshot) string {
	switch i := slices.IndexFunc(target.Settings, func(s schemaclient.StoredSettings) bool { return s.Subject == "" }); {
	case i < 0 || target.Settings[i].Mode == "":
		return StatePending
	case target.Settings[i].Mode == modeImport:
		return StateMirroring
	}
	return StateCutOver
}

func compare(source *listing, target *schemaclient.Snapshot) *difference {
	d := &difference{Report: newReport(stateOf(target)), source: source, target: target}
	if source.unused {
		return d
	}
	d.Subjects = len(source.subjects) - 1
	stored, wanted := map[versionName]schemaclient.StoredVersion{}, map[versionName]*schemaclient.Version{}
	for _, v := range target.Versions {
		stored[v.SubjectVersion] = v
	}
	for _, s := range source.subjects {
		if s.skipped != "" {
			addf(&d.Gaps, "subject %q is not copied in full: %s", s.name, s.skipped)
		}
		for i := range s.versions {
			wanted[nameOf(&s.versions[i])] = &s.versions[i]
		}
	}
	d.Versions = len(wanted)
	for _, s := range source.subjects {
		for i := range s.versions {
			d.compareVersion(&s.versions[i], stored, wanted)
		}
	}
	if d.State != StateCutOver { // afterwards, the target's clients may change anything
		d.compareDeletes(wanted)
		d.compareSettings()
	}
	return d
}

func (d *difference) compareVersion(v *schemaclient.Version, stored map[versionName]schemaclient.StoredVersion,
	wanted map[versionName]*schemaclient.Version) {
	have, exists := stored[nameOf(v)]
	dangling := slices.IndexFunc(v.References, func(r schemaclient.Reference) bool {
		return r.Version != schemaclient.Latest && wanted[versionName{Subject: r.Subject, Version: r.Version}] == nil
	})
	switch schema := d.target.Schemas[v.ID]; {
	case schema != nil && !sameSchema(&v.Schema, schema):
		addf(&d.Conflicts, "schema ID %d has another schema in the target than in version %d of the source's subject %q",
			v.ID, v.Version, v.Subject)
	case schema != nil && v.GUID != "" && !strings.EqualFold(v.GUID, schema.GUID):
		addf(&d.Conflicts, "schema ID %d has GUID %s in the target, but %.40q in the source", v.ID, schema.GUID, v.GUID)
	case exists && have.ID != v.ID:
		addf(&d.Conflicts, "%s has schema ID %d in the target", describe(v), have.ID)
	case exists:
	case d.State == StateCutOver:
		addf(&d.Gaps, "%s is missing in the target, whose registry is cut over", describe(v))
	case dangling >= 0:
		addf(&d.Gaps, "%s refers to version %d of subject %q, which the source does not return", describe(v),
			v.References[dangling].Version, v.References[dangling].Subject)
	default:
		d.imports = append(d.imports, v)
		addf(&d.Pending, "%s is not copied yet", describe(v))
	}
}

// compareDeletes follows soft deletes. A version that the source lacks is only reported, because it
// may be the target's own, and records may need it.
func (d *difference) compareDeletes(wanted map[versionName]*schemaclient.Version) {
	listed, own := map[string]*subject{}, map[string]bool{}
	for _, s := range d.source.subjects {
		listed[s.name] = s
	}
	for _, have := range slices.Backward(d.target.Versions) {
		switch v, s := wanted[have.SubjectVersion], listed[have.Subject]; {
		case v == nil && (have.Deleted || s != nil && s.skipped != ""), v != nil && v.ID != have.ID:
		case s == nil:
			own[have.Subject] = true
		case v == nil:
			addf(&d.Gaps, "version %d of subject %q is only in the target; if the source has deleted it, use `troupe "+
				"schema delete`", have.Version, have.Subject)
		case v.Deleted && !have.Deleted:
			d.deletes = append(d.deletes, have.SubjectVersion)
			addf(&d.Pending, "the delete of %s is not copied yet", describe(v))
		case have.Deleted && !v.Deleted:
			addf(&d.Gaps, "%s is deleted only in the target; delete it permanently there to copy it again", describe(v))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		addf(&d.Warnings, "subject %q is only in the target, and is kept", name)
	}
}

func (d *difference) compareSettings() {
	configs := map[string]map[string]any{}
	for _, s := range d.target.Settings {
		configs[s.Subject], _ = parse(s.Config).(map[string]any)
		if s.Subject != "" && s.Mode == modeReadWrite {
			addf(&d.Conflicts, "subject %q has its own mode READWRITE in the target, so it could assign IDs; unset "+
				"that with `troupe schema mode`", s.Subject)
		}
	}
	unsupported := map[string]bool{}
	for _, s := range d.source.subjects {
		have, want := configs[s.name], map[string]any{}
		for field, value := range s.config {
			if slices.Contains(configFields, field) {
				want[field] = value
			} else if value != false {
				unsupported[field] = true
			}
		}
		if len(have)+len(want) == 0 || reflect.DeepEqual(have, want) {
			continue
		}
		d.configs = append(d.configs, configChange{s.name, have, want})
		addf(&d.Pending, "%s is not copied yet", describeConfig(s.name))
	}
	for _, field := range slices.Sorted(maps.Keys(unsupported)) {
		addf(&d.Warnings, "the config field %.100q of the source registry is not supported, and is not copied", field)
	}
}

func describeConfig(subject string) string {
	if subject == "" {
		return "the registry's global config"
	}
	return fmt.Sprintf("the config of subject %q", subject)
}

func sameSchema(want *schemaclient.Schema, have *schemaclient.StoredSchema) bool {
	sameReference := func(a schemaclient.Reference, b schemaclient.StoredReference) bool {
		return a.Name == b.Name && a.Subject == b.Subject && (a.Version == b.Version || a.Version == schemaclient.Latest)
	}
	return strings.EqualFold(want.Type, have.Type) && sameText(want.Text, have.Text) &&
		slices.EqualFunc(want.References, have.References, sameReference) &&
		reflect.DeepEqual(parse(string(want.Metadata)), parse(have.Metadata)) &&
		reflect.DeepEqual(parse(string(want.RuleSet)), parse(have.RuleSet))
}

// sameText ignores the white space of JSON.
func sameText(a, b string) bool {
	if a == b {
		return true
	}
	compactA, errA := json.Marshal(json.RawMessage(a))
	compactB, errB := json.Marshal(json.RawMessage(b))
	return errA == nil && errB == nil && slices.Equal(compactA, compactB)
}

// parse returns the canonical value of a config, metadata or rules.
func parse(text string) any {
	var v any
	_ = json.Unmarshal([]byte(text), &v) // "" is nil
	return canonical(v)
}

// canonical removes what registries write differently: empty fields, and the order in sets of strings.
func canonical(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, field := range v {
			if v[key] = canonical(field); v[key] == nil {
				delete(v, key)
			}
		}
		if len(v) == 0 {
			return nil
		}
	case []any:
		var set []string
		for i, item := range v {
			if s, ok := item.(string); ok {
				set = append(set, s)
			}
			v[i] = canonical(item)
		}
		if len(v) == 0 {
			return nil
		} else if len(set) == len(v) {
			return slices.Compact(slices.Sorted(slices.Values(set)))
		}
	}
	return v
}
