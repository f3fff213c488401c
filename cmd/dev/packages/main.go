package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

func main() {
	out := flag.String("out", "bin/packages", "output directory for the packages")
	architectures := flag.String("architectures", "amd64,arm64",
		"comma-separated architectures to build, as GOARCH values")
	source := flag.String("source", ".", "path to the Troupe source tree")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	names, err := makePackages(ctx, *source, *out, strings.Split(*architectures, ","))
	if err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
	for _, name := range names {
		fmt.Println(filepath.Join(*out, name))
	}
}

// formats lists the package formats.
var formats = []struct {
	name  func(release) string
	write func(release, []file) ([]byte, error)
}{
	{tarballName, writeTarball},
	{debName, writeDeb},
	{rpmName, writeRPM},
	{imageName, writeImage},
}

// makePackages builds everything and returns the names of the files.
func makePackages(ctx context.Context, source, out string, architectures []string) ([]string, error) {
	work, err := os.MkdirTemp("", "troupe-packages-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	installed, err := install(ctx, source, work)
	if err != nil {
		return nil, err
	}
	created := map[string][]byte{}
	for _, architecture := range architectures {
		program := filepath.Join(work, "troupe-"+architecture)
		if err := build(ctx, source, program, architecture); err != nil {
			return nil, err
		}
		r, err := describe(program, architecture)
		if err != nil {
			return nil, err
		}
		licenceText, err := licences(ctx, source, r)
		if err != nil {
			return nil, err
		}
		files, err := contents(source, map[string]string{programPath: program, simulatorPath: program + simulatorSuffix},
			installed, licenceText)
		if err != nil {
			return nil, err
		}
		for _, kind := range formats {
			if created[kind.name(r)], err = kind.write(r, files); err != nil {
				return nil, fmt.Errorf("%s: %w", kind.name(r), err)
			}
		}
		if created[chartName(r)], err = writeChart(r, source); err != nil {
			return nil, fmt.Errorf("%s: %w", chartName(r), err)
		}
	}
	return writeAll(out, created)
}

// writeAll writes the packages and their checksums, and removes the packages of earlier runs.
func writeAll(out string, created map[string][]byte) ([]string, error) {
	var names []string
	var sums bytes.Buffer
	for name := range created {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(created[name]), name)
	}
	const sumsName = "SHA256SUMS"
	created[sumsName] = sums.Bytes()
	names = append(names, sumsName)
	if err := os.MkdirAll(out, 0o755); err != nil {
		return nil, err
	}
	earlier, err := filepath.Glob(filepath.Join(out, `troupe[_\-]*`))
	if err != nil {
		return nil, err
	}
	for _, path := range earlier {
		err = errors.Join(err, os.Remove(path))
	}
	for _, name := range names {
		err = errors.Join(err, os.WriteFile(filepath.Join(out, name), created[name], 0o644))
	}
	return names, err
}
