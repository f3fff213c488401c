package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

func main() {
	line, err := arguments(os.DirFS("."), os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "longtests:", err)
		os.Exit(1)
	}
	fmt.Println(line)
}

// arguments returns the arguments of go test. Packages are directories or import paths, and keep
// their order.
func arguments(checkout fs.FS, packages []string) (string, error) {
	all, err := readDeclarations(checkout)
	if err != nil {
		return "", err
	}
	tests := longTests(all)
	var names, selected []string
	for _, p := range packages {
		if found := tests[path.Clean(strings.TrimPrefix(p, module))]; len(found) > 0 {
			names, selected = append(names, found...), append(selected, p)
		}
	}
	if len(selected) == 0 {
		return "", errors.New("none of the packages has a long test; usage: longtests PACKAGE [PACKAGE...]")
	}
	slices.Sort(names)
	return fmt.Sprintf("-run ^(%s)$ %s", strings.Join(slices.Compact(names), "|"), strings.Join(selected, " ")), nil
}
