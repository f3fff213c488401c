package disk

import (
	"maps"
	"math/rand/v2"
	"path/filepath"

	"troupe/simulation/internal/fault"
)

// powerLoss draws which unsynced data and directory entries survive. It returns the result as a
// clean volume that shares its files with the tracker. Unlike in the twin's volume, directory
// changes survive in any order: wal assumes no order.
func (m *fileTracker) powerLoss(random *rand.Rand, plan *fault.Plan, broker string) *Volume {
	moves := m.top.moves("")
	m.top.powerLoss(random, plan, broker+", ", "")
	for _, move := range moves {
		// A rename is atomic, also between directories: if the new name is lost, the old one stays.
		if move.from.names[move.name] == nil && !m.top.contains(move.inode.movedTo) {
			move.from.names[move.name], move.from.durable[move.name] = move.inode, move.inode
			move.inode.powerLoss(random, plan, broker+", ", move.path)
		}
	}
	v := NewVolume()
	m.top.flatten("", v.files)
	v.durable = maps.Clone(v.files)
	return v
}

func (p *inode) powerLoss(random *rand.Rand, plan *fault.Plan, broker, path string) {
	if p.file != nil {
		p.file.powerLoss(random, plan, broker+path)
		return
	}
	changes := p.changes()
	random.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
	keep := random.IntN(len(changes) + 1)
	for i, c := range changes {
		if i >= keep && plan.Strike(p.loss(c), broker+filepath.Join(path, c.name)) {
			continue
		}
		if c.inode != nil && c.was != "" && p.durable[c.was] == c.inode {
			delete(p.durable, c.was)
		}
		if c.inode == nil {
			delete(p.durable, c.name)
		} else {
			p.durable[c.name] = c.inode
		}
	}
	p.names = maps.Clone(p.durable)
	for _, name := range sortedKeys(p.names) {
		p.names[name].powerLoss(random, plan, broker, filepath.Join(path, name))
	}
}

// move is a rename to another directory, of which the old directory has not been synced.
type move struct {
	from       *inode
	name, path string
	inode      *inode
}

// moves lists the unsynced renames out of a directory and its subdirectories.
func (p *inode) moves(path string) []move {
	var moves []move
	for _, name := range sortedKeys(p.durable) {
		inside, at := p.durable[name], filepath.Join(path, name)
		if inside.movedTo != nil {
			moves = append(moves, move{p, name, at, inside})
		} else {
			moves = append(moves, inside.moves(at)...)
		}
	}
	return moves
}

func (p *inode) contains(other *inode) (found bool) {
	p.walk(func(inside *inode) { found = found || inside == other })
	return found
}

// loss returns the kind of fault for losing a change.
func (p *inode) loss(c renamed) fault.Kind {
	if c.was == "" && c.inode != nil && p.durable[c.name] == nil {
		return fault.LostCreate
	}
	return fault.LostRename
}

// renamed is an unsynced change to a directory entry: the name now refers to another inode, or to
// none.
type renamed struct {
	name  string
	inode *inode
	was   string // the inode's durable name, if any
}

// changes lists a directory's unsynced changes: first the new names and then the removed ones, each
// sorted.
func (p *inode) changes() []renamed {
	was := map[*inode]string{}
	for name, inside := range p.durable {
		was[inside] = name
	}
	moved := map[string]bool{}
	var changes []renamed
	for _, name := range sortedKeys(p.names) {
		if inside := p.names[name]; p.durable[name] != inside {
			changes = append(changes, renamed{name, inside, was[inside]})
			moved[was[inside]] = true
		}
	}
	for _, name := range sortedKeys(p.durable) {
		if p.names[name] == nil && !moved[name] { // a rename removes the old name atomically
			changes = append(changes, renamed{name: name})
		}
	}
	return changes
}

// flatten lists all files by their paths.
func (p *inode) flatten(path string, files map[string]*file) {
	for name, inside := range p.names {
		if at := filepath.Join(path, name); inside.file != nil {
			files[at] = inside.file
		} else {
			inside.flatten(at, files)
		}
	}
}
