package schemacopy

import (
	"context"

	"troupe/gateway/schema"
	"troupe/gateway/tools/schemaclient"
)

// Plan is Compare, and also warns of each version that Troupe can store and serve, but not compile.
func (c *Copier) Plan(ctx context.Context) (*Report, error) {
	d, err := c.compare(ctx, true)
	if err != nil {
		return nil, err
	}
	sources := map[versionName]*schema.Source{}
	var all []*schemaclient.Version
	for _, s := range d.source.subjects {
		for i := range s.versions {
			all = append(all, &s.versions[i])
		}
	}
	for _, round := range inRounds(all) {
		for _, v := range round {
			source := &schema.Source{Type: schema.Type(v.Type), Text: v.Text}
			for _, r := range v.References {
				if referred := sources[versionName{Subject: r.Subject, Version: r.Version}]; referred != nil {
					source.References = append(source.References, schema.Reference{Name: r.Name, Source: referred})
				}
			}
			sources[nameOf(v)], sources[versionName{Subject: v.Subject, Version: schemaclient.Latest}] = source, source
			if _, err := schema.ParseStored(*source); err != nil {
				addf(&d.Warnings, "Troupe cannot compile %s, so it cannot check new versions against it, or encode and "+
					"decode its records: %s", describe(v), printable(err))
			}
		}
	}
	return d.Report, nil
}
