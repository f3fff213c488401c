package objectstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"

	"troupe/cmd/troupe/internal/smallfile"
	"troupe/gateway/charset"
)

// profile is one named section of the AWS CLI's config and credentials files.
type profile struct {
	name   string
	values map[string]setting // a nested key is "s3.addressing_style"
}

// loadProfile reads the profile that the options or the environment select. The default profile
// need not exist.
func loadProfile(o Options) (profile, error) {
	named := cmp.Or(o.Profile, o.Getenv("AWS_PROFILE"))
	p := profile{name: cmp.Or(named, "default"), values: map[string]setting{}}
	found := false
	var searched []string
	for _, file := range []struct{ variable, name, heading string }{
		{"AWS_CONFIG_FILE", "config", "profile " + p.name},
		{"AWS_SHARED_CREDENTIALS_FILE", "credentials", p.name},
	} {
		path := o.Getenv(file.variable)
		explicit := path != ""
		if home := o.Getenv("HOME"); !explicit && home != "" {
			path = filepath.Join(home, ".aws", file.name)
		}
		searched = append(searched, cmp.Or(path, "~/.aws/"+file.name))
		text, err := smallfile.Read(path)
		// A service account often cannot read the home directory that it inherited.
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) && !explicit && named == "" {
			continue
		}
		if err == nil {
			text, err = charset.Decode(text)
		}
		if err != nil {
			return p, fmt.Errorf("cannot read the AWS %s file: %w", file.name, err)
		}
		sections, err := parseSections(string(text), path)
		if err != nil {
			return p, err
		}
		section := sections[file.heading]
		if section == nil && p.name == "default" {
			section = sections["default"]
		}
		found = found || section != nil
		maps.Copy(p.values, section)
	}
	if !found && p.name != "default" {
		return p, fmt.Errorf("the AWS profile %q is not in %s; check --s3-profile and AWS_PROFILE",
			p.name, strings.Join(searched, " or "))
	}
	return p, nil
}

// parseSections parses an INI file. An error gives only a line's number, because its text may be a
// secret.
func parseSections(text, path string) (map[string]map[string]setting, error) {
	sections := map[string]map[string]setting{}
	var heading, parent string
	for i, raw := range strings.Split(text, "\n") {
		line := strings.TrimSpace(raw)
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		if name, _, closed := strings.Cut(line[1:], "]"); line[0] == '[' && closed {
			heading, parent = strings.Join(strings.Fields(name), " "), ""
			if sections[heading] == nil {
				sections[heading] = map[string]setting{}
			}
			continue
		}
		key, value, assigns := strings.Cut(line, "=")
		if !assigns || heading == "" {
			return nil, fmt.Errorf("%s, line %d: expected [PROFILE], or KEY = VALUE below one", path, i+1)
		}
		key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value)
		switch indented := raw[0] == ' ' || raw[0] == '\t'; {
		case indented && parent != "":
			key = parent + "." + key
		case value == "":
			parent = key
		default:
			parent = ""
		}
		sections[heading][key] = setting{value, fmt.Sprintf("[%s] of %s", heading, path)}
	}
	return sections, nil
}
