// Package loss counts the records that a deletion or a change of settings would destroy, for the
// previews of the command line and the console.
//
// A count never fails. What it cannot find out, it overestimates or reports as uncounted.
package loss
