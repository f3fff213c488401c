// Package recordjson converts records to and from the JSON lines of `troupe consume --format json`,
// `troupe produce --format json`, the REST listener and the console's export.
//
// The format is lossless: Parse returns the key, value, headers and timestamp that Append was given,
// and distinguishes null from empty. Start reading at append.go.
package recordjson
