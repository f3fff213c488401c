package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// redirected lists the pages that installed configuration files name without their folder. Those
// paths must keep working: an upgrade keeps an edited file, and if the packaged one changed, dpkg
// would stop to ask which to use.
var redirected = []string{"operations/INSTALL.md", "operations/OPERATING.md", "operations/SECURITY.md"}

// manual returns the pages and images under the checkout's docs folder, and a pointer to each
// redirected page. A symbolic link would break the page's relative links.
func manual(source string) ([]file, error) {
	var files []file
	for _, page := range redirected {
		body := fmt.Appendf(nil, "See [%s](%[1]s).\n", page)
		files = append(files, file{path: documentation + path.Base(page), mode: 0o644, body: body})
	}
	tree := os.DirFS(filepath.Join(source, "docs"))
	err := fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !slices.Contains([]string{".md", ".png", ".svg"}, path.Ext(name)) {
			return err
		}
		body, err := fs.ReadFile(tree, name)
		files = append(files, file{path: documentation + name, mode: 0o644, body: body})
		return err
	})
	return files, err
}
