package main

import (
	"bytes"
	"crypto/md5"
	"embed"
	"fmt"
	"path"
	"slices"
)

// scripts holds the files that only one format needs, mostly install and removal scripts.
//
//go:embed system/deb system/rpm
var scripts embed.FS

// script returns an embedded file. It panics if there is none with that name.
func script(name string) []byte {
	text, err := scripts.ReadFile("system/" + name)
	if err != nil {
		panic("packages: " + err.Error())
	}
	return text
}

// Package metadata.
const (
	maintainer  = "Troupe <troupe@example.org>"
	summary     = "Kafka-compatible distributed commit log"
	description = "Applications append records to partitioned topics and read them back in order. With acks=all, an " +
		"acknowledged " +
		"record is on disk on a majority of its replicas. Kafka clients work unchanged."
)

func debName(r release) string { return "troupe_" + r.sortable() + "_" + r.architecture + ".deb" }

// writeDeb builds a Debian package: an ar archive of a format version, a control archive and a data
// archive.
func writeDeb(r release, files []file) ([]byte, error) {
	files = append(slices.Clone(files),
		file{path: documentation + "changelog.gz", mode: 0o644, body: compressed(changelog(r))},
		file{path: documentation + "copyright", mode: 0o644, body: []byte(
			"The licences of all code linked into this program are in the file \"licences\" in this directory.\n")},
		file{path: "usr/share/lintian/overrides/troupe", mode: 0o644, body: script("deb/lintian-overrides")})
	var sums, settings bytes.Buffer
	size := 0
	for _, f := range files {
		size += (len(f.body) + 1023) / 1024
		if f.settings {
			fmt.Fprintf(&settings, "/%s\n", f.path)
			continue
		}
		fmt.Fprintf(&sums, "%x  %s\n", md5.Sum(f.body), f.path)
	}
	control := fmt.Appendf(nil, "Package: troupe\nVersion: %s\nArchitecture: %s\nMaintainer: %s\nInstalled-Size: %d\n"+
		"Depends: systemd | systemd-standalone-sysusers, systemd | systemd-standalone-tmpfiles\nSection: net\nPriority: optional\nDescription: %s\n%s",
		r.sortable(), r.architecture, maintainer, size, summary, foldField(description))
	data, err := writeTar("./", files, r.time)
	if err != nil {
		return nil, err
	}
	described, err := writeTar("./", []file{
		{path: "control", mode: 0o644, body: control}, {path: "md5sums", mode: 0o644, body: sums.Bytes()}, {path: "conffiles", mode: 0o644, body: settings.Bytes()},
		{path: "postinst", mode: 0o755, body: script("deb/postinst")}, {path: "prerm", mode: 0o755, body: script("deb/prerm")},
		{path: "postrm", mode: 0o755, body: script("deb/postrm")},
	}, r.time)
	if err != nil {
		return nil, err
	}
	out := bytes.NewBufferString("!<arch>\n")
	for _, part := range []file{{path: "debian-binary", body: []byte("2.0\n")}, {path: "control.tar.gz", body: compressed(described)}, {path: "data.tar.gz", body: compressed(data)}} {
		fmt.Fprintf(out, "%-16s%-12d%-6d%-6d%-8s%-10d`\n%s", path.Base(part.path), r.time.Unix(), 0, 0, "100644", len(part.body), part.body)
		if len(part.body)%2 == 1 {
			out.WriteByte('\n')
		}
	}
	return out.Bytes(), nil
}

// foldField wraps text as the continuation lines of a control field, which start with a space.
func foldField(text string) string {
	var out, line []byte
	for _, word := range bytes.Fields([]byte(text)) {
		if len(line)+len(word) > 76 {
			out, line = append(append(out, line...), '\n'), nil
		}
		line = append(append(line, ' '), word...)
	}
	return string(out) + string(line) + "\n"
}
