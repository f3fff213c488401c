// Package proposals batches a coordinator's commands for its log and tracks them until their outcome
// is known. The group and transaction coordinators use it.
package proposals
