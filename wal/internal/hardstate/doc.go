// Package hardstate writes the slots of a replica's hard state file, in an order in which a torn
// write never destroys the only durable copy of the term and the vote.
//
// A log and the journal's replay both use it. Package format has the bytes.
package hardstate
