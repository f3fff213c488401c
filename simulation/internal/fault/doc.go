// Package fault names the kinds of fault that a simulation injects, and decides which of them happen.
//
// Every fault and client operation that a seed draws goes through a Plan, which numbers it. A Choice
// disables faults by kind (Set) or by number (Selection) without changing the draws, which is how a
// failing run is shrunk.
package fault
