package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
)

// unexpanded matches what a shell or Kubernetes would have replaced in a path: a leading tilde,
// ${NAME}, $(NAME), or a path element that starts with $NAME.
var unexpanded = regexp.MustCompile(`^~|\$\{[^}]*\}|\$\([^)]*\)|(?:^|/)\$[A-Za-z_]\w*`)

// CheckDirectory rejects the path of a data directory if it contains ~ or a variable, because Troupe
// expands neither. If a directory with that literal name exists, it may hold data, and the result is
// a warning instead.
func CheckDirectory(path string) (warning string, err error) {
	found := unexpanded.FindString(path)
	if found == "" {
		return "", nil
	}
	if found[0] == '/' {
		found = found[1:]
	}
	// Any other error is reported when the directory is opened.
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s is not expanded; write the full path", found)
	}
	return fmt.Sprintf("%s is not expanded in the data directory %q; using the existing directory with that literal "+
		"name. To move it, stop the broker, rename the directory and set its full path", found, path), nil
}
