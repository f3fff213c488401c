package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/x509"
	"encoding/json"
	"io"
	"testing"
)

// Without the full name, podman and containerd would name the image after its version alone.
func TestImageName(t *testing.T) {
	image, err := writeImage(release{version: "1.2.3", architecture: "amd64"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	archive := tar.NewReader(bytes.NewReader(image))
	for name := ""; name != "index.json"; {
		header, err := archive.Next()
		if err != nil {
			t.Fatalf("no index.json: %v", err)
		}
		name = header.Name
	}
	var index struct{ Manifests []descriptor }
	if err := json.NewDecoder(archive).Decode(&index); err != nil {
		t.Fatal(err)
	}
	if got := index.Manifests[0].Annotations["io.containerd.image.name"]; got != "docker.io/library/troupe:1.2.3" {
		t.Errorf("the image is named %q", got)
	}
}

func TestImageHasRootCertificates(t *testing.T) {
	image, err := writeImage(release{version: "1.2.3", architecture: "amd64"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	layer, err := gzip.NewReader(bytes.NewReader(image[bytes.Index(image, []byte("\x1f\x8b")):]))
	if err != nil {
		t.Fatal(err)
	}
	files := tar.NewReader(layer)
	for name := ""; name != "etc/ssl/certs/ca-certificates.crt"; {
		header, err := files.Next()
		if err != nil {
			t.Fatalf("the layer has no CA bundle: %v", err)
		}
		name = header.Name
	}
	text, err := io.ReadAll(files)
	if n := bytes.Count(text, []byte("BEGIN CERTIFICATE")); err != nil || n < 50 || !x509.NewCertPool().AppendCertsFromPEM(text) {
		t.Errorf("the bundle has %d certificates: %v", n, err)
	}
}

func TestImageHasBothPrograms(t *testing.T) {
	write := func(files ...file) []byte {
		image, err := writeImage(release{version: "1.2.3", architecture: "amd64"}, files)
		if err != nil {
			t.Fatal(err)
		}
		return image
	}
	for path, want := range map[string]bool{programPath: true, simulatorPath: true, shared + "src/go.mod": false} {
		if got := !bytes.Equal(write(), write(file{path: path, mode: 0o755, body: []byte("x")})); got != want {
			t.Errorf("%s is in the image: %v, want %v", path, got, want)
		}
	}
}
