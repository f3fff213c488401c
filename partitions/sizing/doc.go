// Package sizing derives a broker's budgets, caches and worker counts from the resources that its
// process may use. It measures nothing, so the simulator can choose a machine by seed.
//
// Start reading at For. docs/reference/CAPACITY.md lists the results.
package sizing
