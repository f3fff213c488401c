package main

import (
	"strings"
	"unicode/utf8"
)

// Output has a column of labels and one of text, which together fit a standard terminal.
const (
	labelWidth = 10
	textWidth  = 80 - labelWidth - 1
)

// fill arranges items in lines of at most width characters, with a space between two items. A
// longer item gets a line of its own.
func fill(items []string, width int) []string {
	var lines []string
	for _, item := range items {
		last := len(lines) - 1
		if last >= 0 && utf8.RuneCountInString(lines[last]+" "+item) <= width {
			lines[last] += " " + item
		} else {
			lines = append(lines, item)
		}
	}
	return lines
}

// wrap breaks text into lines between words. It keeps existing line breaks.
func wrap(text string) []string {
	var lines []string
	for paragraph := range strings.SplitSeq(text, "\n") {
		lines = append(lines, fill(strings.Fields(paragraph), textWidth)...)
	}
	return lines
}

// listed arranges items in lines, separated by commas.
func listed(items []string) []string {
	separated := make([]string, len(items))
	for i, item := range items {
		if separated[i] = item; i < len(items)-1 {
			separated[i] += ","
		}
	}
	return fill(separated, textWidth)
}

// abridged returns text as one line of at most width characters.
func abridged(text string, width int) string {
	letters := []rune(strings.Join(strings.Fields(text), " "))
	if len(letters) <= width {
		return string(letters)
	}
	return string(letters[:max(0, width-3)]) + "..."
}
