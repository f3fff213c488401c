package backup

import (
	"maps"
	"slices"
	"sync"

	"troupe/gateway/schema/wire"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// schemaSelection chooses the subjects of a restore. For selected topics, these are the topics' own
// subjects, a subject for each other schema that their records name, and all that those refer to.
type schemaSelection struct {
	saved     *schemaclient.Snapshot
	bySubject map[string][]schemaclient.StoredVersion
	// from and to are the names of a renamed topic. Its subjects are copied to the new name.
	from, to string
	// chosen has the subjects to restore under their own names. "" stands for the global settings.
	chosen map[string]bool
	// others has a subject for each schema that was not selected by name. It does not change.
	others map[wire.ID]string

	mu      sync.Mutex
	scanned map[string]bool // the values of others that records have named
}

// selectSchemas chooses subjects by name. from is "" unless a topic is renamed.
func selectSchemas(saved *schemaclient.Snapshot, from, to string, selections ...Selection) *schemaSelection {
	s := &schemaSelection{
		saved: saved, from: from, to: to, bySubject: map[string][]schemaclient.StoredVersion{},
		chosen: map[string]bool{}, others: map[wire.ID]string{}, scanned: map[string]bool{},
	}
	for _, v := range saved.Versions {
		s.bySubject[v.Subject] = append(s.bySubject[v.Subject], v)
	}
	subjects := slices.Collect(maps.Keys(s.bySubject))
	for _, settings := range saved.Settings {
		subjects = append(subjects, settings.Subject)
	}
	for _, subject := range subjects {
		_, ofTopic := topicOfSubject(subject)
		skips := func(t Selection) bool { return t.skipsSubject(subject) || !ofTopic && len(t.Topics) > 0 }
		if s.renamed(subject) != "" {
			s.addReferences(subject)
		} else if !slices.ContainsFunc(selections, skips) {
			s.add(subject)
		}
	}
	covered := map[int]bool{}
	for _, v := range saved.Versions {
		covered[v.ID] = covered[v.ID] || s.chosen[v.Subject] || s.renamed(v.Subject) != ""
	}
	for _, v := range slices.Backward(saved.Versions) { // so that the oldest version wins
		if !covered[v.ID] {
			s.others[wire.ID{Number: int32(v.ID)}] = v.Subject
			if guid, err := wire.ParseGUID(saved.Schemas[v.ID].GUID); err == nil {
				s.others[wire.ID{GUID: guid}] = v.Subject
			}
		}
	}
	return s
}

// renamed returns the new name of a renamed topic's subject, or "" for any other subject.
func (s *schemaSelection) renamed(subject string) string {
	if topic, ok := topicOfSubject(subject); ok && s.from != "" && topic == s.from {
		return s.to + subject[len(topic):]
	}
	return ""
}

func (s *schemaSelection) add(subject string) {
	if !s.chosen[subject] {
		s.chosen[subject] = true
		s.addReferences(subject)
	}
}

func (s *schemaSelection) addReferences(subject string) {
	for _, v := range s.bySubject[subject] {
		for _, r := range s.saved.Schemas[v.ID].References {
			s.add(r.Subject)
		}
	}
}

// scanning reports whether records could add to the selection.
func (s *schemaSelection) scanning() bool { return len(s.others) > 0 }

// scan notes the schemas that a batch's records name. It can be called concurrently.
func (s *schemaSelection) scan(d *batch.Decompressor, b []byte) error {
	records, err := d.Decode(nil, b, batch.MaxBytes)
	for _, r := range records {
		s.note(r.Key, nil)
		s.note(r.Value, nil)
		for _, h := range r.Headers {
			if h.Key == wire.KeyHeader || h.Key == wire.ValueHeader {
				s.note([]byte{}, h.Value)
			}
		}
	}
	return err
}

func (s *schemaSelection) note(data, header []byte) {
	if id, _, _, ok := wire.Split(data, header); ok && s.others[id] != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.scanned[s.others[id]] = true
	}
}

// addScanned adds the subjects that scan has found, and reports whether there are any.
func (s *schemaSelection) addScanned() bool {
	for subject := range s.scanned {
		s.add(subject)
	}
	return len(s.scanned) > 0
}

// names returns the sorted subjects that are restored under their own names.
func (s *schemaSelection) names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.chosen)), func(name string) bool { return name == "" })
}

// snapshot returns the selected part of the backup's registry.
func (s *schemaSelection) snapshot() *schemaclient.Snapshot {
	part := &schemaclient.Snapshot{NextID: s.saved.NextID, Schemas: s.saved.Schemas}
	for _, settings := range s.saved.Settings {
		if s.chosen[settings.Subject] {
			part.Settings = append(part.Settings, settings)
		}
		if settings.Subject = s.renamed(settings.Subject); settings.Subject != "" {
			part.Settings = append(part.Settings, settings)
		}
	}
	for _, v := range s.saved.Versions {
		if s.chosen[v.Subject] {
			part.Versions = append(part.Versions, v)
		}
		if v.Subject = s.renamed(v.Subject); v.Subject != "" {
			part.Versions = append(part.Versions, v)
		}
	}
	return part
}
