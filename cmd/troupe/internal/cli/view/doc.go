// Package view loads and formats the tables and JSON objects that several commands print.
package view
