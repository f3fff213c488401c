package real

import (
	"fmt"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// withKafka returns the program under test, without a schema registry listener.
func (c Config) withKafka() program {
	return program{path: c.Binary, arguments: []string{"--registry", ""}}
}

// current returns the program under test. Like the released one, it has no Kafka listener.
func (c Config) current() program {
	return program{path: c.Binary, arguments: []string{"--kafka", "", "--registry", ""}}
}

// holding returns the program with the feature level held, so that a downgrade stays possible.
func (p program) holding() program {
	return program{p.path, append(slices.Clip(p.arguments), "--set", "cluster.hold_feature_level=true")}
}

// released returns the released program, without a Kafka listener.
func (c Config) released() program {
	if c.FromLast && c.releasedLevel() >= catalog.Schemas {
		return program{path: c.Released, arguments: c.current().arguments}
	}
	if c.FromLast {
		return program{path: c.Released, arguments: []string{"--kafka", ""}}
	}
	return program{path: c.Released}
}

func (c Config) releasedLevel() id.Level { return max(c.ReleasedLevel, catalog.Access) }

// fromFlag returns the flag that selects the same release.
func (c Config) fromFlag() string {
	if c.FromLast {
		return fmt.Sprintf(" --from-level %d", c.releasedLevel())
	}
	return ""
}

// both returns the programs of a half-upgraded cluster.
func (c Config) both() []program {
	return []program{c.current().holding(), c.released()}
}
