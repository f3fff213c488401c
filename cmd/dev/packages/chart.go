package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// chartFolder holds the Helm chart in the checkout.
const chartFolder = "cmd/dev/packages/helm"

// chartVersions matches the two lines of Chart.yaml that a release replaces.
var chartVersions = regexp.MustCompile(`(?m)^#.*\nversion: .*\nappVersion: .*\n`)

// chartName returns the name that Helm's repositories expect.
func chartName(r release) string { return "troupe-" + r.plain() + ".tgz" }

// writeChart builds the archive of the Helm chart, which is the same for all architectures. The
// chart's links to the alert rules and the dashboard become files.
func writeChart(r release, source string) ([]byte, error) {
	tree := os.DirFS(filepath.Join(source, chartFolder))
	var files []file
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := fs.ReadFile(tree, path)
		if err != nil {
			return err
		}
		if path == "Chart.yaml" {
			if !chartVersions.Match(body) {
				return fmt.Errorf("%s/%s must have a comment, version and appVersion on consecutive lines", chartFolder, path)
			}
			body = chartVersions.ReplaceAllLiteral(body, fmt.Appendf(nil, "version: %q\nappVersion: %q\n", r.plain(), r.tag()))
		}
		files = append(files, file{path: path, mode: 0o644, body: body})
		return nil
	})
	if err != nil {
		return nil, err
	}
	archive, err := writeTar("troupe/", files, r.time)
	return compressed(archive), err
}
