// Package slots limits how many partitions do something expensive at once, such as opening a log or
// uploading a segment. It grants slots by urgency, and can pace them.
package slots
