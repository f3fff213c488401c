package registry

import (
	"cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// config is the configuration of a subject, or the global one. The coordinator stores its JSON.
type config struct {
	Level level `json:"compatibilityLevel,omitempty"`
	options
}

// options are the rest of a config. Nil means not set.
type options struct {
	// Alias is the subject that this one stands for.
	Alias     *string `json:"alias,omitempty"`
	Normalize *bool   `json:"normalize,omitempty"`
	// Group is a metadata property. Only schemas with the same value for it must be compatible.
	Group            *string   `json:"compatibilityGroup,omitempty"`
	DefaultMetadata  *metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata *metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   ruleSet   `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  ruleSet   `json:"overrideRuleSet,omitempty"`
}

// or returns c, completed with the fields of fallback.
func (c config) or(fallback config) config {
	c.Level, c.Alias = cmp.Or(c.Level, fallback.Level), cmp.Or(c.Alias, fallback.Alias)
	c.Normalize, c.Group = cmp.Or(c.Normalize, fallback.Normalize), cmp.Or(c.Group, fallback.Group)
	c.DefaultMetadata = cmp.Or(c.DefaultMetadata, fallback.DefaultMetadata)
	c.OverrideMetadata = cmp.Or(c.OverrideMetadata, fallback.OverrideMetadata)
	if c.DefaultRuleSet == nil {
		c.DefaultRuleSet = fallback.DefaultRuleSet
	}
	if c.OverrideRuleSet == nil {
		c.OverrideRuleSet = fallback.OverrideRuleSet
	}
	return c
}

// annotates reports whether the config adds metadata or rules to new versions.
func (c config) annotates() bool {
	return c.DefaultMetadata != nil || c.OverrideMetadata != nil || c.DefaultRuleSet != nil || c.OverrideRuleSet != nil
}

// groupOf returns a schema's compatibility group.
func (c config) groupOf(s *schemas.Schema) string {
	if c.Group == nil {
		return ""
	}
	return decodeStored[metadata](s.Metadata).Properties[*c.Group]
}

// effectiveConfig returns the config that applies to the subject of a GetSubject response.
func effectiveConfig(resp schemas.Response) config {
	own, global := decodeStored[config](resp.Settings.Config), decodeStored[config](resp.Global.Config)
	return own.or(global).or(config{Level: defaultLevel})
}

// readSettings reads the config and mode of the path's subject, or the global ones, which any client may read.
func (c *call) readSettings() (schemas.Response, error) {
	if c.subject != "" && !c.client.MaySubject(c.state.Security, catalog.OperationAlterConfigs, c.subject) {
		if err := c.requireRead(c.subject); err != nil {
			return schemas.Response{}, err
		}
	}
	return c.store(&schemas.GetSubject{Subject: c.subject, LatestOnly: true})
}

// requireAlterSettings returns an error unless the client may change what readSettings reads.
func (c *call) requireAlterSettings() error {
	if c.subject == "" {
		return c.requireCluster(catalog.OperationAlterConfigs)
	}
	return c.require(catalog.OperationAlterConfigs, c.subject)
}

func (c *call) getConfig() (any, error) {
	resp, err := c.readSettings()
	switch {
	case err != nil:
		return nil, err
	case c.subject == "" || c.flag("defaultToGlobal"):
		return effectiveConfig(resp), nil
	case resp.Settings.Config == "":
		return nil, errorf(codeConfigNotFound, "subject '%s' has no config of its own", c.subject)
	}
	return ownConfig(resp), nil
}

// ownConfig returns what is set for the subject of a response, and its level even if that is inherited.
func ownConfig(resp schemas.Response) config {
	return decodeStored[config](resp.Settings.Config).or(config{Level: effectiveConfig(resp).Level})
}

// deleteConfig removes a config, and returns it.
func (c *call) deleteConfig() (any, error) {
	if err := c.requireAlterSettings(); err != nil {
		return nil, err
	}
	return retryIfStale(func() (any, error) {
		resp, err := c.readSettings()
		if err != nil {
			return nil, err
		}
		if c.subject != "" && resp.Settings.Config == "" {
			return nil, errorf(codeSubjectNotFound, "Subject '%s' not found, or it has no config of its own", c.subject)
		}
		return ownConfig(resp), c.setConfig(resp, config{})
	})
}

// setConfig replaces the config that was read. The audit log omits metadata and rules, which may be sensitive.
func (c *call) setConfig(read schemas.Response, next config) error {
	const event = "schema registry config changed"
	about := []any{"subject", c.subject, "compatibility", string(next.Level),
		"before", string(decodeStored[config](read.Settings.Config).Level)}
	_, err := c.storeChange(&schemas.SetConfig{Subject: c.subject, Revision: read.Revision, Config: encodeStored(next)},
		event, about...)
	if err == nil {
		c.client.TellChange(event, about...)
	}
	return err
}
