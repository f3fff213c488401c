// Package recordfilter selects records for the console's search and for troupe consume.
//
// A filter combines comparisons with and, or, not and parentheses. It has no variables, loops or
// calls. docs/reference/FILTERS.md defines its meaning.
//
// Records are compared in place, and numbers digit by digit, so nothing is rounded. Parse limits the
// work per byte of a record, and Filter.Pause lets the caller throttle or stop the work on a large
// one.
//
// Start reading at parse.go (the grammar and limits), then filter.go (evaluation) and comparison.go
// (the rules for types).
package recordfilter
