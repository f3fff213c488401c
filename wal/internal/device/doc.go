// Package device provides control over the I/O of a data directory's block device: it measures the
// device's load, paces background work so that commits do not wait for it, and steers the page cache.
package device
