package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// file is one thing that a package holds.
type file struct {
	path string // from the root, without a slash before it: usr/bin/troupe
	mode fs.FileMode
	body []byte
	// settings belong to who runs the broker: an upgrade leaves them as they are.
	settings bool
	owner    int // user and group; 0: root
}

const (
	programPath   = "usr/bin/troupe"
	unitPath      = "usr/lib/systemd/system/troupe.service"
	settingsPath  = "etc/troupe/troupe.yaml"
	documentation = "usr/share/doc/troupe/"
	licencesPath  = documentation + "licences"
	shared        = "usr/share/troupe/"
	home          = "var/lib/troupe" // where the settings and the image have the broker keep its data
)

// sources are the files that packages take from the checkout as they are.
var sources = []struct{ path, from string }{
	{unitPath, "cmd/packages/system/troupe.service"},
	{"usr/lib/sysusers.d/troupe.conf", "cmd/packages/system/sysusers.conf"},
	{"usr/lib/tmpfiles.d/troupe.conf", "cmd/packages/system/tmpfiles.conf"},
	{settingsPath, "cmd/packages/system/troupe.yaml"},
	{shared + "troupe.yaml", "cmd/packages/system/troupe.yaml"},
	{shared + "compose.yaml", "cmd/packages/system/compose.yaml"},
	{shared + "alerts.yml", "cmd/troupe/metrics/alerts.yml"},
	{shared + "dashboard.json", "cmd/troupe/metrics/dashboard.json"},
}

// contents lists the files of all packages, sorted by path. installed is where `make install` has put its own.
func contents(source, program, installed string, licences []byte) ([]file, error) {
	binary, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	files := []file{{path: programPath, mode: 0o755, body: binary}, {path: licencesPath, mode: 0o644, body: licences}}
	for _, s := range sources {
		body, err := os.ReadFile(filepath.Join(source, s.from))
		if err != nil {
			return nil, err
		}
		files = append(files, file{path: s.path, mode: 0o644, body: body, settings: s.path == settingsPath})
	}
	pages, err := manual(source)
	if err != nil {
		return nil, err
	}
	files = append(files, pages...)
	tree := os.DirFS(installed)
	err = fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path == programPath {
			return err
		}
		body, err := fs.ReadFile(tree, path)
		if strings.Contains(path, "/man/") {
			path, body = path+".gz", compressed(body)
		}
		files = append(files, file{path: path, mode: 0o644, body: body})
		return err
	})
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.path, b.path) })
	return files, err
}

// manual returns the pages and images in the checkout's docs folder.
func manual(source string) ([]file, error) {
	tree := os.DirFS(filepath.Join(source, "docs"))
	entries, err := fs.ReadDir(tree, ".")
	if err != nil {
		return nil, err
	}
	var files []file
	for _, entry := range entries {
		if !slices.Contains([]string{".md", ".png", ".svg"}, filepath.Ext(entry.Name())) {
			continue
		}
		body, err := fs.ReadFile(tree, entry.Name())
		if err != nil {
			return nil, err
		}
		files = append(files, file{path: documentation + entry.Name(), mode: 0o644, body: body})
	}
	return files, nil
}

// compressed is what gzip makes of a text, without a name or a time.
func compressed(text []byte) []byte {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		panic(fmt.Sprintf("packages: gzip: %v", err)) // the level is wrong
	}
	_, _ = w.Write(text) // memory takes everything
	_ = w.Close()
	return out.Bytes()
}

// changelog says when a package was made from what, as Debian wants to read it.
func changelog(r release) []byte {
	return fmt.Appendf(nil, "troupe (%s) stable; urgency=medium\n\n  * Commit %s.\n\n -- %s  %s\n", r.sortable(), cmp.Or(r.commit, "unknown"), maintainer,
		r.time.UTC().Format(time.RFC1123Z))
}
