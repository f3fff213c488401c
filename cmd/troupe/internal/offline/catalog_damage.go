package offline

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// catalogDamage describes a damaged catalog replica, and what a recovery from it loses.
type catalogDamage struct {
	Reason string `json:"reason"`
	// LostFrom is the first entry that the recovery does not keep. It is Last+1 if all are kept.
	LostFrom id.Index `json:"lost_from_index"`
	// Last is the last entry that is known to have existed.
	Last id.Index `json:"last_known_index"`
	// Kept is the directory with the original files, after the recovery.
	Kept string `json:"original_files,omitempty"`
}

// String returns the lines that the command prints about the damage.
func (d *catalogDamage) String() string {
	loss := fmt.Sprintf("the changes up to entry %d are kept; any that followed are lost", d.Last)
	if d.LostFrom <= d.Last {
		loss = fmt.Sprintf("the changes in entries %d to %d are lost, and any that followed", d.LostFrom, d.Last)
	}
	text := fmt.Sprintf("the catalog replica is damaged: %s\n  with this recovery, %s\n", d.Reason, loss)
	if d.Kept != "" {
		text += fmt.Sprintf("  the original files are saved in %s\n", d.Kept)
	}
	return text
}

func cannotSalvage(err error) error {
	if errors.Is(err, partitions.ErrNewer) {
		return fmt.Errorf("%w: %w; use a newer version of Troupe", partitions.ErrNotRecoverable, err)
	}
	return fmt.Errorf("%w: this catalog replica cannot be salvaged: %w; recover from another broker, or, if none "+
		"has a usable replica, restore a backup into a new cluster (see `troupe restore --help`)",
		partitions.ErrNotRecoverable, err)
}

// readDamaged reads the part of a damaged log that actors.InheritDamaged keeps. original describes
// the log itself, and salvaged is its repaired copy, in which gaps replace the lost entries.
func (c *Catalog) readDamaged(original partitions.Recovered, salvaged partitions.Log, lost []partitions.Hole) error {
	own := partitions.Placed{Replica: c.Replica, Node: c.Identity.Node}
	plan, err := partitions.Salvage(salvaged, lost, true, own)
	if err != nil {
		return cannotSalvage(err)
	}
	_, last := plan.Range()
	found, machine := salvaged.Recovered(), catalog.NewStateMachine()
	if found.Newest.Fold != nil {
		if err := machine.Restore(found.Newest.Fold); err != nil {
			return cannotSalvage(err)
		}
	}
	if err := c.replay(salvaged, machine, found.Newest.Index, last); err != nil {
		return err
	}
	c.Damage = &catalogDamage{Reason: damageReason(original, lost), LostFrom: last + 1, Last: found.Last}
	// A state that lists this replica includes every earlier recovery, and so the IDs that those skipped.
	a, _ := c.State.Assignment(catalog.Partition())
	if !slices.Contains(a.Whole(), own) {
		return cannotSalvage(fmt.Errorf("%s; the usable part ends at entry %d, where the catalog does not list "+
			"this replica as a member", c.Damage.Reason, last))
	}
	c.Status = partitions.Status{
		Last: last, LastTerm: found.Newest.Term, Voters: a.Replicas,
		Applied: max(found.Newest.Index, min(original.HardState.Commit, last)),
	}
	for _, t := range found.Terms {
		if found.Newest.Index < t.Index && t.Index <= last {
			c.Status.LastTerm = t.Term
		}
	}
	return nil
}

func damageReason(original partitions.Recovered, lost []partitions.Hole) string {
	var reasons []string
	if d := original.Damage; d != nil {
		reasons = append(reasons, d.Reason)
	}
	for _, h := range lost {
		if h.First == h.Last {
			reasons = append(reasons, fmt.Sprintf("entry %d is unreadable", h.First))
		} else {
			reasons = append(reasons, fmt.Sprintf("entries %d to %d are unreadable", h.First, h.Last))
		}
	}
	if len(reasons) == 0 {
		return "the base checkpoint is unreadable"
	}
	return strings.Join(reasons, "; ")
}

// WithDamage adds the damage, if there is any, to JSON output.
func (c *Catalog) WithDamage(fields map[string]any) map[string]any {
	if c.Damage != nil {
		fields["damage"] = c.Damage
	}
	return fields
}
