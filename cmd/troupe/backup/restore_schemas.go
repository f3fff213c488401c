package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// schemaRestore is the part of a restore that concerns the schema registry.
type schemaRestore struct {
	*schemaSelection
	registry *schemaclient.Client
	target   *schemaclient.Snapshot // the cluster's registry before the restore
	missing  *schemaclient.Snapshot // what the restore writes
	kept     []string               // subjects whose settings in the cluster differ from the backup's
}

// restoreOnlySchemas is Restore with SchemasOnly.
func (r *restoration) restoreOnlySchemas(ctx context.Context) (*Restored, error) {
	switch {
	case r.NoSchemas || r.As != "" || r.AllAccess:
		return nil, errors.New("--schemas-only cannot be combined with --no-schemas, --as or --all-access")
	case r.manifest.Schemas == nil:
		return nil, fmt.Errorf("backup %d has no schemas", r.manifest.Number)
	}
	topics, err := choose(r.Selection, r.manifest.Topics, func(t Topic) string { return t.Name }, "the backup", r.Observer)
	if err != nil {
		return nil, err
	}
	if err = r.planSchemas(ctx); err == nil {
		err = r.checkSchemas(ctx)
	}
	if err == nil && r.schemas.scanning() {
		err = r.dir.verify(ctx, topics, r.Observer, func(_ partitionRef, _ batch.Header, b []byte) error {
			return r.schemas.scan(new(batch.Decompressor), b)
		})
	}
	if err == nil {
		err = r.finishSchemaCheck(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was restored: %w", err)
	}
	done := &Restored{Topics: []string{}, Finished: []string{}, SchemaVersions: len(r.schemas.missing.Versions)}
	if r.DryRun {
		return done, nil
	}
	return done, r.restoreSchemas(ctx)
}

// planSchemas reads the registries of the backup and the cluster. It sets r.schemas, unless there is
// nothing to restore.
func (r *restoration) planSchemas(ctx context.Context) error {
	m := r.manifest
	if m.NoSchemas && !r.NoSchemas {
		r.Observer.Warn(fmt.Sprintf("backup %d has no schemas: it was taken with --no-schemas", m.Number))
	}
	if m.Schemas == nil || r.NoSchemas {
		return nil
	}
	saved, err := r.dir.readSchemas(ctx, m.Schemas)
	if err != nil {
		return err
	}
	s := &schemaRestore{registry: schemaclient.New(r.client.CallRegistry)}
	s.schemaSelection = selectSchemas(saved, r.originalName, r.As, r.Selection, m.Selection)
	if s.target, _, err = s.registry.Export(ctx); err != nil {
		return fmt.Errorf("cannot read the cluster's schema registry: %w", err)
	}
	r.schemas = s
	return nil
}

// checkSchemas works out what the cluster lacks of the selected subjects, and fails if that conflicts
// with what it has or once had.
func (r *restoration) checkSchemas(ctx context.Context) error {
	s := r.schemas
	if s == nil {
		return nil
	}
	wanted := s.snapshot()
	s.missing = &schemaclient.Snapshot{NextID: wanted.NextID, Schemas: wanted.Schemas}
	ids, inUse := map[schemaclient.SubjectVersion]int{}, map[string]bool{"": len(s.target.Versions) > 0}
	for _, v := range s.target.Versions {
		ids[v.SubjectVersion], inUse[v.Subject] = v.ID, true
	}
	var otherGUID error
	for _, v := range wanted.Versions {
		want, have := wanted.Schemas[v.ID], s.target.Schemas[v.ID]
		if ids[v.SubjectVersion] != v.ID || have.Hash != want.Hash {
			s.missing.Versions = append(s.missing.Versions, v)
		}
		if have != nil && have.GUID != want.GUID && otherGUID == nil {
			otherGUID = fmt.Errorf("schema ID %d has GUID %s in the cluster, but %s in the backup",
				v.ID, have.GUID, want.GUID)
		}
	}
	s.chooseSettings(wanted.Settings, inUse)
	err := s.registry.Restore(ctx, s.missing, true)
	if err == nil {
		err = otherGUID
	}
	if err != nil {
		return fmt.Errorf("cannot restore the schemas: %w; restore into another cluster, or use --no-schemas", err)
	}
	return nil
}

// chooseSettings leaves alone the settings of a subject that has versions, and the global ones of a
// registry that has any. Settings are written before versions, so a resumed restore misses none.
func (s *schemaRestore) chooseSettings(wanted []schemaclient.StoredSettings, inUse map[string]bool) {
	current := map[string]schemaclient.StoredSettings{}
	for _, have := range s.target.Settings {
		current[have.Subject] = have
	}
	s.kept = nil
	for _, want := range wanted {
		have := current[want.Subject]
		if have == want {
			continue
		}
		if !inUse[want.Subject] {
			s.missing.Settings = append(s.missing.Settings, want)
		}
		if inUse[want.Subject] || have.Config != "" && have.Config != want.Config ||
			have.Mode != "" && have.Mode != want.Mode {
			s.kept = append(s.kept, want.Subject)
		}
	}
}

// finishSchemaCheck adds the subjects that the scanned records need, and warns of unrestored settings.
func (r *restoration) finishSchemaCheck(ctx context.Context) error {
	s := r.schemas
	if s == nil {
		return nil
	}
	if s.addScanned() {
		if err := r.checkSchemas(ctx); err != nil {
			return err
		}
	}
	if i := slices.Index(s.kept, ""); i >= 0 {
		s.kept = slices.Delete(s.kept, i, i+1)
		r.Observer.Warn("the schema registry keeps its global config and mode, which differ from the backup's")
	}
	if len(s.kept) > 0 {
		r.Observer.Warn("these subjects keep their config and mode, which differ from the backup's: " + quoteSome(s.kept))
	}
	return nil
}

func (r *restoration) restoreSchemas(ctx context.Context) error {
	s := r.schemas
	if s == nil || len(s.missing.Versions)+len(s.missing.Settings) == 0 && s.missing.NextID <= s.target.NextID {
		return nil
	}
	if err := s.registry.Restore(ctx, s.missing, false); err != nil {
		return fmt.Errorf("cannot restore the schemas: %w", err)
	}
	return nil
}

// subjectACLs is topicACLs and renamedACLs for the restored subjects.
func (r *restoration) subjectACLs() (acls []ACL) {
	if r.schemas == nil {
		return nil
	}
	if r.originalName != "" {
		source, missing := r.renameSource()
		for _, suffix := range []string{"-key", "-value"} {
			if r.schemas.renamed(r.originalName+suffix) != "" {
				acls = append(acls, aclsOf(source, subjectResource, r.originalName+suffix, r.As+suffix, missing)...)
			}
		}
	}
	if r.allAccess() || r.sameCluster() {
		return acls
	}
	missing, lockouts := r.missingUsers(), lockoutACLs(r.manifest.ACLs)
	for _, subject := range r.schemas.names() {
		acls = append(acls, aclsOf(r.manifest.ACLs, subjectResource, subject, subject, missing)...)
		topic, ok := topicOfSubject(subject)
		if !ok {
			acls = append(acls, aclsOf(lockouts, subjectResource, subject, subject, missing)...)
			continue
		}
		if slices.ContainsFunc(r.topics, func(t Topic) bool { return t.Name == topic }) {
			continue
		}
		// The denials of a topic that is not restored must keep covering its subject.
		for _, a := range aclsOf(r.manifest.ACLs, "topic", topic, subject, missing) {
			if a.Deny && slices.Contains(strings.Fields("all read write delete alter-configs"), a.Operation) {
				a.Resource = subjectResource
				acls = append(acls, a)
			}
		}
	}
	return acls
}
