package queue

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"troupe/partitions/queues"
)

func TestFindProgram(t *testing.T) {
	for _, c := range []struct {
		text string
		mode os.FileMode
		want string
	}{
		{"#!/bin/sh\n", 0o700, ""},
		{"#!/usr/bin/env sh\n", 0o700, ""},
		{"#!/bin/sh\n", 0o600, "chmod +x"},
		{"echo hello\n", 0o700, "names no interpreter"},
		{"#!/bin/sh\r\n", 0o700, "Windows line endings"},
		{"#!/absent/sh\n", 0o700, `interpreter "/absent/sh"`},
		{"#!/usr/bin/env absent-interpreter\n", 0o700, `interpreter "absent-interpreter"`},
	} {
		path := filepath.Join(t.TempDir(), "my job")
		if err := os.WriteFile(path, []byte(c.text), c.mode); err != nil {
			t.Fatal(err)
		}
		if _, err := findProgram(path); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("script %q with mode %v: got %v, want %q", c.text, c.mode, err, c.want)
		}
	}
}

func TestTailWriter(t *testing.T) {
	var w tailWriter
	for range 1000 {
		_, _ = w.Write([]byte("é\xff"))
	}
	_, _ = w.Write([]byte("the end\n"))
	got := w.reason("exit status 1")
	if len(got) > queues.MaxReasonBytes || !utf8.ValidString(got) || !strings.HasPrefix(got, "exit status 1: ") ||
		!strings.HasSuffix(got, "the end") {
		t.Errorf("got %q", got)
	}
}
