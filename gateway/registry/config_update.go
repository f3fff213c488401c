package registry

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"troupe/partitions/schemas"
)

// A request names the level differently from a stored config.
const (
	levelField       = "compatibility"
	storedLevelField = "compatibilityLevel"
)

// optionFields are the JSON names of options.
var optionFields = []string{
	"alias", "normalize", "compatibilityGroup", "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet",
}

// fixedSettings are settings of Confluent's for which only the default is supported. They are not stored.
var fixedSettings = map[string]any{
	"validateFields": false, "validateNewSchemas": true, "validateRules": false, "compatibilityPolicy": "STRICT",
}

// configUpdate is a request that changes a config.
type configUpdate struct {
	fields map[string]any // as given; nil clears a setting
	set    config
}

// putConfig changes the fields that the request has, keeps the others, and returns all.
func (c *call) putConfig() (any, error) {
	if err := c.requireAlterSettings(); err != nil {
		return nil, err
	}
	var u configUpdate
	if err := cmp.Or(c.decode(&u.fields), c.decode(&u.set.options)); err != nil {
		return nil, err
	}
	if err := cmp.Or(u.checkNames(), u.parse(c.subject)); err != nil {
		return nil, err
	}
	return retryIfStale(func() (any, error) {
		resp, err := c.readSettings()
		if err != nil {
			return nil, err
		}
		next, err := u.apply(resp)
		if err != nil {
			return nil, err
		}
		return u.response(next), c.setConfig(resp, next)
	})
}

// checkNames refuses what would have no effect.
func (u *configUpdate) checkNames() error {
	for _, name := range slices.Sorted(maps.Keys(u.fields)) {
		switch value, fixed := u.fields[name], fixedSettings[name]; {
		case value == nil, value == fixed, name == levelField, name == storedLevelField, slices.Contains(optionFields, name):
		case fixed != nil:
			return errorf(http.StatusUnprocessableEntity, "the setting %q is not supported: it is always %v", name, fixed)
		default:
			return errorf(http.StatusUnprocessableEntity, "the setting %.100q is not supported; a config has %s, %s", name,
				levelField, strings.Join(optionFields, ", "))
		}
	}
	return nil
}

// parse validates an update of a subject's config, or of the global one.
func (u *configUpdate) parse(subject string) (err error) {
	// Some clients send an empty level beside the options that they change.
	if given := u.fields[levelField]; len(u.fields) == 0 || given != nil && (given != "" || len(u.fields) == 1) {
		name, _ := given.(string)
		if u.set.Level, err = parseLevel(name); err != nil {
			return errorf(codeInvalidLevel, "field %q: %v", levelField, err)
		}
	}
	if alias := u.set.Alias; alias != nil && *alias != "" {
		if subject == "" {
			return errorf(codeNotPermitted, "only a subject can have an alias")
		}
		if *alias, err = parseSubject(*alias); err != nil {
			return err
		}
	}
	return cmp.Or(u.set.DefaultRuleSet.validate(), u.set.OverrideRuleSet.validate())
}

// apply returns the config that replaces the one in a GetSubject response.
func (u *configUpdate) apply(current schemas.Response) (config, error) {
	// A client that changes a config that it has read sends the level back under the stored name.
	if l := u.fields[storedLevelField]; l != nil && u.set.Level == "" &&
		(len(u.fields) == 1 || l != string(effectiveConfig(current).Level)) {
		return config{}, errorf(codeInvalidLevel, "set the level with the field %q, not %q", levelField, storedLevelField)
	}
	kept := decodeStored[map[string]any](current.Settings.Config)
	maps.DeleteFunc(kept, func(name string, _ any) bool {
		if name == storedLevelField {
			name = levelField
		}
		value, given := u.fields[name]
		return given && value == nil
	})
	return u.set.or(decodeStored[config](encodeStored(kept))), nil
}

// response returns a config in the form of a request.
func (u *configUpdate) response(c config) map[string]any {
	fields := decodeStored[map[string]any](string(encode(c.options)))
	if c.Level != "" {
		fields[levelField] = c.Level
	}
	for name, value := range fixedSettings {
		if u.fields[name] != nil {
			fields[name] = value
		}
	}
	return fields
}
