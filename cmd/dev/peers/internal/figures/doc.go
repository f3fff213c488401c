// Package figures measures what the README and the sizing advice rest on, and writes their tables.
// It is the command `peers figures`.
//
// A part (parts.go) runs another benchmark and reads its results. The rounds of all parts are kept
// in docs/figures.json (record.go), which is saved after each part, so an interrupted run resumes.
// The tables (tables.go) depend only on that file, and replace the text between two comments in a
// page (pages.go).
package figures
