// Package position parses positions in a partition and computes the targets of offset resets, for
// both the command line and the console.
//
// A position is written in one of these forms:
//
//	start, end                        the log start offset or the end of the partition
//	42                                an offset
//	-1h30m, -7d                       a duration before now
//	14:05, 14:05:30                   the latest such time of day that is not in the future
//	2015-05-17, 2015-05-17T10:05:03Z  a date, with an optional time of day and time zone
//
// The caller chooses the time zone for times that have none, and words the error for invalid input.
package position
