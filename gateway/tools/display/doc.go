// Package display formats tables, JSON, numbers and times for the commands, the console and the
// HTTP API.
//
// JSON output is lossless: text that is not valid UTF-8 is also given in base64.
package display
