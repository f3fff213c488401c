package schemacopy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"troupe/gateway/tools/schemaclient"
)

// NewNative returns a copier between the registries of two Troupe clusters. It reads the source as a
// backup does. It leaves the target alone until the source's registry is used.
func NewNative(source, target schemaclient.Transport) *Copier {
	return &Copier{source: schemaclient.New(source), target: schemaclient.New(target)}
}

// exportSource is readSource for a Troupe cluster.
func (c *Copier) exportSource(ctx context.Context) (*listing, error) {
	s, withheld, err := c.source.Export(ctx)
	if err != nil {
		return nil, c.sourceError(err)
	}
	subjects := map[string]*subject{"": {}}
	named := func(name string) *subject {
		if subjects[name] == nil {
			subjects[name] = &subject{name: name}
		}
		return subjects[name]
	}
	for _, name := range withheld {
		named(name).skipped = "an ACL in the source denies reading it"
	}
	for _, settings := range s.Settings {
		named(settings.Subject).config, _ = parse(settings.Config).(map[string]any)
	}
	for _, stored := range s.Versions {
		schema, v := s.Schemas[stored.ID], schemaclient.Version{}
		if schema == nil {
			return nil, c.sourceError(fmt.Errorf("its export lacks schema ID %d", stored.ID))
		}
		v.Subject, v.Version, v.ID, v.Deleted, v.GUID = stored.Subject, stored.Version, stored.ID, stored.Deleted, schema.GUID
		v.Type, v.Text = schema.Type, schema.Text
		v.Metadata, v.RuleSet = json.RawMessage(schema.Metadata), json.RawMessage(schema.RuleSet)
		for _, r := range schema.References {
			v.References = append(v.References, schemaclient.Reference{Name: r.Name, Subject: r.Subject, Version: r.Version})
		}
		named(v.Subject).versions = append(named(v.Subject).versions, v)
	}
	l := &listing{maxID: max(0, s.NextID-1), unused: s.NextID <= 1 && len(s.Settings) == 0}
	for _, name := range slices.Sorted(maps.Keys(subjects)) {
		l.subjects = append(l.subjects, subjects[name])
	}
	return l, nil
}
