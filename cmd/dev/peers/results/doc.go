// Package results holds the raw measurements of the comparison with Kafka, and turns them into a
// Markdown table and an SVG chart.
package results
