package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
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
