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

// file is one entry of a package.
type file struct {
	path string // relative to the root, such as usr/bin/troupe
	mode fs.FileMode
	body []byte
	// settings marks a configuration file, which an upgrade does not overwrite.
	settings bool
	owner    int // user and group; 0: root
}

const (
	programPath   = "usr/bin/troupe"
	simulatorPath = programPath + simulatorSuffix
	unitPath      = "usr/lib/systemd/system/troupe.service"
	settingsPath  = "etc/troupe/troupe.yaml"
	documentation = "usr/share/doc/troupe/"
	licencesPath  = documentation + "licences"
	shared        = "usr/share/troupe/"
	home          = "var/lib/troupe" // the broker's data directory
)

// simulatorSuffix turns the path of the broker's binary into that of the simulator's.
const simulatorSuffix = "-sim"

// sources are the files that packages copy unchanged from the checkout.
var sources = []struct{ path, from string }{
	{unitPath, "cmd/dev/packages/system/troupe.service"},
	{"usr/lib/sysusers.d/troupe.conf", "cmd/dev/packages/system/sysusers.conf"},
	{"usr/lib/tmpfiles.d/troupe.conf", "cmd/dev/packages/system/tmpfiles.conf"},
	{settingsPath, "cmd/dev/packages/system/troupe.yaml"},
	{shared + "troupe.yaml", "cmd/dev/packages/system/troupe.yaml"},
	{shared + "compose.yaml", "cmd/dev/packages/system/compose.yaml"},
	{shared + "alerts.yml", "cmd/troupe/metrics/alerts.yml"},
	{shared + "dashboard.json", "cmd/troupe/metrics/dashboard.json"},
}

// contents lists the files of all packages, sorted by path. programs are the built binaries by
// their installed paths. installed is the root that `make install` wrote to.
func contents(source string, programs map[string]string, installed string, licences []byte) ([]file, error) {
	files := []file{{path: licencesPath, mode: 0o644, body: licences}}
	for path, program := range programs { // any order: sorted below
		binary, err := os.ReadFile(program)
		if err != nil {
			return nil, err
		}
		files = append(files, file{path: path, mode: 0o755, body: binary})
	}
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
		if err != nil || entry.IsDir() || programs[path] != "" {
			return err
		}
		body, err := fs.ReadFile(tree, path)
		if strings.HasPrefix(path, "usr/share/man/") {
			path, body = path+".gz", compressed(body)
		}
		files = append(files, file{path: path, mode: 0o644, body: body})
		return err
	})
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.path, b.path) })
	return files, err
}

// compressed returns text in gzip format, without a name or time.
func compressed(text []byte) []byte {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		panic(fmt.Sprintf("packages: gzip: %v", err)) // only for an invalid level
	}
	_, _ = w.Write(text) // writes to a buffer cannot fail
	_ = w.Close()
	return out.Bytes()
}

// changelog returns a Debian changelog entry for the release.
func changelog(r release) []byte {
	return fmt.Appendf(nil, "troupe (%s) stable; urgency=medium\n\n  * Commit %s.\n\n -- %s  %s\n", r.sortable(), cmp.Or(r.commit, "unknown"), maintainer,
		r.time.UTC().Format(time.RFC1123Z))
}
