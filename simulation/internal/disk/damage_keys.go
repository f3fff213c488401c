package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// keysPrefix begins the names of the files of an index by key.
const keysPrefix = "keys-"

// DamageKeyFile corrupts, truncates or removes a real file of an index by key while its broker runs, if the plan allows
// that. It reports whether it did. A power loss may undo the damage.
func (d *Drive) DamageKeyFile(random *rand.Rand) bool {
	if !d.realFiles || d.tracker.path == "" || d.device.dead {
		return false
	}
	paths, err := filepath.Glob(filepath.Join(d.tracker.path, "replicas", "*", keysPrefix+"*"))
	panicOnError(err)
	if len(paths) == 0 {
		return false
	}
	path, what := paths[random.IntN(len(paths))], fault.BitFlip+fault.Kind(random.IntN(3))
	name := strings.TrimPrefix(path, d.tracker.path+"/")
	b, err := os.ReadFile(path)
	panicOnError(err)
	if len(b) == 0 || !d.device.plan.Strike(what, d.broker+", "+name) {
		return false
	}
	if what == fault.CutFile && engine.Chance(random, 50) {
		d.device.trace.StorageEvent(d.broker, "damage", what.String(), "%s: removed", name)
		panicOnError(os.Remove(path))
		return true
	}
	f := file{synced: b}
	low, high := f.damage(what, random.IntN(len(b)), random.IntN(8))
	d.device.trace.StorageEvent(d.broker, "damage", what.String(), "%s: bytes [%d, %d)", name, low, high)
	d.tracker.find(path).change()
	panicOnError(os.WriteFile(path, f.data, 0o600))
	return true
}
