package backup

import (
	"errors"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// A topic that is restored under another name usually coexists with its successor, whose consumers
// and workers are running. The restore must not affect them:
//
//   - Groups get their offsets for the new name, which have no effect until a group subscribes to it.
//     Groups with members are skipped, and no group's settings are restored.
//   - Queues are not restored, because their workers would at once process the old records.
//   - The ACLs for the original name are copied to the new name, so that a wildcard does not open the
//     records to a user that was denied them.
//   - The topic's subjects are restored under the new name, with the same schema IDs.

var topicName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)

// rename gives the one chosen topic the name r.As, and replaces r.manifest with a backup of that topic.
func (r *restoration) rename(chosen []Topic) error {
	if len(r.Topics) == 0 || len(chosen) != 1 {
		return errors.New("--as requires exactly one --topic")
	}
	from := chosen[0].Name
	if from == r.As {
		return nil
	}
	if !topicName.MatchString(r.As) || r.As == "." || r.As == ".." || strings.HasPrefix(r.As, "__") {
		return fmt.Errorf("invalid value %q for --as: must be 1 to 249 letters, digits, '.', '_' or '-'; "+
			"\".\", \"..\" and names that begin with \"__\" are reserved", r.As)
	}
	chosen[0].Name, r.originalName = r.As, from

	m := *r.manifest
	m.ID, m.Topics, m.Groups, m.Queues = renamedID(m.ID, from), chosen, nil, nil
	for _, g := range r.manifest.Groups {
		renamed := Group{Name: g.Name}
		for _, o := range g.Offsets {
			if o.Topic == from {
				o.Topic = r.As
				renamed.Offsets = append(renamed.Offsets, o)
			}
		}
		m.Groups = append(m.Groups, renamed)
	}
	for _, q := range keepTopics(r.manifest.Queues, func(topic string) bool { return topic == from }) {
		if q.internal() {
			continue
		}
		advice := ""
		if catalog.Scheduled(r.savedSettings(q.Name)) {
			advice = "; it was scheduled, so give a new queue its schedule with `troupe queue create`, or jobs run before they are due"
		}
		r.Observer.Warn(fmt.Sprintf("queue %q is not restored for topic %s, because its workers would process "+
			"the restored records%s", q.Name, r.As, advice))
	}
	r.manifest = &m
	return nil
}

// renamedID returns the backup ID that a renamed topic carries. It depends on the original name, so a
// restore never resumes a topic that holds the records of another topic of the same backup.
func renamedID(backup uint64, original string) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d/%s", backup, original)
	return h.Sum64() | 1
}

// skipGroup removes a group from the manifest that rename has made, and reports the group's offsets.
func (r *restoration) skipGroup(g Group) {
	r.manifest.Groups = slices.DeleteFunc(r.manifest.Groups, func(other Group) bool { return other.Name == g.Name })
	var offsets []string
	for _, o := range g.Offsets {
		offsets = append(offsets, fmt.Sprintf("%d in partition %d", o.Offset, o.Partition))
	}
	r.Observer.Warn(fmt.Sprintf("the offsets of group %q for topic %s are not restored, because the group has "+
		"members; they are %s", g.Name, r.As, strings.Join(offsets, ", ")))
}

// renamedACLs returns the ACLs of the original name, for the new name.
func (r *restoration) renamedACLs() []ACL {
	source, missing := r.renameSource()
	return aclsOf(source, "topic", r.originalName, r.As, missing)
}

// renameSource returns the ACLs to copy from, and the users that get no allow ACLs. In the cluster that
// was backed up, these are its current ACLs. Elsewhere, they are the backup's and that cluster's deny ACLs.
func (r *restoration) renameSource() (source []ACL, missing map[string]bool) {
	for _, rule := range r.target.Rules {
		if rule.Deny || r.sameCluster() {
			source = append(source, ACL(rule))
		}
	}
	if !r.sameCluster() {
		source = append(source, r.manifest.ACLs...)
		if !r.allAccess() {
			missing = r.missingUsers()
		}
	}
	return source, missing
}
