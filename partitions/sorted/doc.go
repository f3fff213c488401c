// Package sorted provides an immutable map that is ordered by key. With and Without return a
// changed copy that shares most of its memory with the original. So a change to a map of ten
// thousand entries copies little, readers need no lock, and comparing two maps skips what they
// share.
package sorted
