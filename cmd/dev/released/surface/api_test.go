package surface

import (
	"testing"

	"troupe/simulation/testenv"
)

// TestAPISurface lists the exported names of the packages that applications' simulation tests import,
// and of the types that they expose.
func TestAPISurface(t *testing.T) {
	testenv.Long(t)
	Hold(t, "api", exportedNames(t, nil, []string{module + "simulation/simtest", module + "simulation/simtest/simregistry"}))
}
