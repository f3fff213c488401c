// Package id defines distinct types for identifiers and positions, so that an offset cannot be
// passed as an index, or a node as a replica.
//
// It imports no other package of Troupe, and every package may import it.
package id
