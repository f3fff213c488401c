package main

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"github.com/google/rpmpack"
)

// rpmArchitectures maps GOARCH values to rpm's names.
var rpmArchitectures = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func rpmName(r release) string {
	return "troupe-" + r.sortable() + "-1." + rpmArchitecture(r) + ".rpm"
}

func rpmArchitecture(r release) string {
	if name, other := rpmArchitectures[r.architecture]; other {
		return name
	}
	return r.architecture
}

// writeRPM builds a package for Fedora, Red Hat and openSUSE.
func writeRPM(r release, files []file) ([]byte, error) {
	p, err := rpmpack.NewRPM(rpmpack.RPMMetaData{
		Name: "troupe", Version: r.sortable(), Release: "1", Arch: rpmArchitecture(r), Epoch: rpmpack.NoEpoch, BuildTime: r.time, BuildHost: "localhost",
		Summary: strings.ToUpper(summary[:1]) + summary[1:], Description: strings.TrimSpace(foldField(description)), Licence: "See /" + licencesPath,
		Group: "System Environment/Daemons", Compressor: "zstd",
	})
	if err != nil {
		return nil, err
	}
	for _, needed := range []string{"systemd", "rpmlib(TildeInVersions) <= 4.10.0-1", "rpmlib(PayloadIsZstd) <= 5.4.18-1"} {
		if err := p.Requires.Set(needed); err != nil {
			return nil, err
		}
	}
	add := func(f file, kind rpmpack.FileType) {
		p.AddFile(rpmpack.RPMFile{Name: "/" + f.path, Body: f.body, Mode: uint(f.mode.Perm()), Owner: "root", Group: "root", MTime: uint32(r.time.Unix()), Type: kind})
	}
	for _, f := range files {
		switch {
		case f.settings:
			add(f, rpmpack.ConfigFile|rpmpack.NoReplaceFile)
		case strings.HasPrefix(f.path, documentation), strings.Contains(f.path, "/man/"):
			add(f, rpmpack.DocFile)
		default:
			add(f, rpmpack.GenericFile)
		}
	}
	for _, own := range ownDirectories(files) {
		p.AddFile(rpmpack.RPMFile{Name: "/" + own, Mode: 0o40755, Owner: "root", Group: "root", MTime: uint32(r.time.Unix())})
	}
	p.AddPostin(string(script("rpm/post")))
	p.AddPreun(string(script("rpm/preun")))
	p.AddPostun(string(script("rpm/postun")))
	var out bytes.Buffer
	err = p.Write(&out)
	return out.Bytes(), err
}

// ownDirectories returns the directories that rpm must remove with the package.
func ownDirectories(files []file) []string {
	all := []string{"etc/troupe", path.Clean(shared), path.Clean(documentation)}
	for _, f := range files {
		for _, top := range []string{shared, documentation} {
			for directory := path.Dir(f.path); strings.HasPrefix(directory, top); directory = path.Dir(directory) {
				all = append(all, directory)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
