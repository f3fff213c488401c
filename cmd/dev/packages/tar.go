package main

import (
	"archive/tar"
	"bytes"
	"io/fs"
	"path"
	"strings"
	"time"
)

// writeTar archives files and their parent directories, all with the same time and path prefix.
func writeTar(prefix string, files []file, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	created := map[string]bool{".": true, "/": true}
	add := func(f file) error {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: prefix + f.path, Mode: int64(f.mode.Perm()), Size: int64(len(f.body)), Uid: f.owner, Gid: f.owner,
			ModTime: at, Format: tar.FormatGNU}
		if f.owner == 0 {
			header.Uname, header.Gname = "root", "root"
		}
		if f.mode.IsDir() {
			header.Typeflag, header.Name = tar.TypeDir, header.Name+"/"
			if f.mode&fs.ModeSticky != 0 {
				header.Mode |= 0o1000
			}
		}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		_, err := w.Write(f.body)
		return err
	}
	var addParents func(string) error
	addParents = func(name string) error {
		if created[name] {
			return nil
		}
		created[name] = true
		if err := addParents(path.Dir(name)); err != nil {
			return err
		}
		return add(file{path: name, mode: fs.ModeDir | 0o755})
	}
	for _, f := range files {
		if err := addParents(path.Dir(f.path)); err != nil {
			return nil, err
		}
		created[f.path] = true
		if err := add(f); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

func tarballName(r release) string {
	return "troupe-" + r.plain() + "-linux-" + r.architecture + ".tar.gz"
}

// writeTarball builds an archive to unpack under a prefix. Its systemd unit assumes /usr/local.
func writeTarball(r release, files []file) ([]byte, error) {
	var below []file
	for _, f := range files {
		if f.settings {
			continue // an upgrade would overwrite it; share/troupe has a template
		}
		if f.path == unitPath {
			f.body = bytes.ReplaceAll(f.body, []byte("/"+programPath), []byte("/usr/local/bin/troupe"))
		}
		f.path = strings.TrimPrefix(f.path, "usr/")
		below = append(below, f)
	}
	archive, err := writeTar("troupe-"+r.plain()+"/", below, r.time)
	return compressed(archive), err
}
