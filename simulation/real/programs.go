package real

import (
	"slices"

	"troupe/partitions/catalog"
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
	if c.ReleasedLevel >= catalog.Schemas {
		return program{path: c.Released, arguments: c.current().arguments}
	}
	if c.ReleasedLevel > catalog.FirstLevel {
		return program{path: c.Released, arguments: []string{"--kafka", ""}}
	}
	return program{path: c.Released}
}
