// Package acceptance tests an installed troupe-sim as an application team uses it: from modules
// outside the checkout, with the tutorial's commands and with the examples of this module.
//
// Run it with `make sim-examples`, which installs troupe-sim and passes its directory in
// ACCEPTANCE_BIN. Without that variable, the tests are skipped. ACCEPTANCE_SEEDS is the number of
// seeds that each correct example must pass.
package acceptance
