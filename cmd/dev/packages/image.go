package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"time"
)

// imageUser is the broker's user ID in a container. Distributions do not assign it.
const imageUser = 65532

func imageName(r release) string {
	return "troupe-" + r.plain() + "-linux-" + r.architecture + ".oci.tar"
}

// descriptor is an OCI reference to a blob.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Platform    map[string]string `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

func (d descriptor) path() string { return blobs + strings.TrimPrefix(d.Digest, digestKind) }

const (
	blobs      = "blobs/sha256/"
	digestKind = "sha256:"
	ociKind    = "application/vnd.oci.image."
)

// digest returns the OCI digest of body.
func digest(body []byte) string { return fmt.Sprintf("%s%x", digestKind, sha256.Sum256(body)) }

// layout holds the files of an OCI image layout.
type layout []file

// blob adds a blob and returns its descriptor.
func (l *layout) blob(kind string, body []byte) descriptor {
	d := descriptor{MediaType: ociKind + kind, Digest: digest(body), Size: len(body)}
	*l = append(*l, file{path: d.path(), mode: 0o644, body: body})
	return d
}

// encoded returns value as JSON.
func encoded(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("packages: %v", err)) // only for a type that JSON cannot encode
	}
	return text
}

// writeImage builds an OCI layout archive with one layer, which holds the two binaries and
// root certificates, but no base system. It adds manifest.json, through which `docker load` finds
// the same blobs.
func writeImage(r release, files []file) ([]byte, error) {
	layerFiles := []file{
		{path: "tmp", mode: fs.ModeDir | fs.ModeSticky | 0o777},
		{path: home, mode: fs.ModeDir | 0o750, owner: imageUser},
		rootCertificates(),
	}
	for _, f := range files {
		if f.path == programPath || f.path == simulatorPath || f.path == licencesPath {
			layerFiles = append(layerFiles, f)
		}
	}
	archive, err := writeTar("", layerFiles, r.time)
	if err != nil {
		return nil, err
	}
	var l layout
	layer := l.blob("layer.v1.tar+gzip", compressed(archive))
	config := l.blob("config.v1+json", encoded(imageConfig(r, digest(archive))))
	manifest := l.blob("manifest.v1+json", encoded(map[string]any{
		"schemaVersion": 2, "mediaType": ociKind + "manifest.v1+json", "config": config, "layers": []descriptor{layer},
	}))
	manifest.Platform = map[string]string{"architecture": r.architecture, "os": "linux"}
	manifest.Annotations = map[string]string{
		"org.opencontainers.image.ref.name": r.tag(),
		// podman and containerd name the image after this. It is the full form of troupe:VERSION.
		"io.containerd.image.name": "docker.io/library/troupe:" + r.tag(),
	}
	l = append(l,
		file{path: "index.json", mode: 0o644, body: encoded(map[string]any{
			"schemaVersion": 2, "mediaType": ociKind + "index.v1+json", "manifests": []descriptor{manifest},
		})},
		file{path: "manifest.json", mode: 0o644, body: encoded([]any{map[string]any{
			"Config": config.path(), "RepoTags": []string{"troupe:" + r.tag()}, "Layers": []string{layer.path()},
		}})},
		file{path: "oci-layout", mode: 0o644, body: []byte(`{"imageLayoutVersion":"1.0.0"}`)})
	return writeTar("", l, r.time)
}

// imageConfig returns the image's configuration. layer is the digest of the uncompressed layer.
func imageConfig(r release, layer string) any {
	at := r.time.UTC().Format(time.RFC3339)
	ports := map[string]any{}
	for _, port := range []string{"9642/tcp", "9643/tcp", "9644/tcp", "9644/udp", "9645/tcp", "9092/tcp", "8081/tcp"} {
		ports[port] = struct{}{}
	}
	return map[string]any{
		"architecture": r.architecture, "os": "linux", "created": at,
		"rootfs":  map[string]any{"type": "layers", "diff_ids": []string{layer}},
		"history": []any{map[string]string{"created": at, "created_by": "make packages"}},
		"config": map[string]any{
			"User": fmt.Sprintf("%d:%d", imageUser, imageUser), "WorkingDir": "/" + home, "StopSignal": "SIGTERM",
			"Entrypoint": []string{"/" + programPath}, "Cmd": []string{"serve"},
			"Env":     []string{"PATH=/usr/bin", "TROUPE_DATA_DIRECTORY=/" + home},
			"Volumes": map[string]any{"/" + home: struct{}{}}, "ExposedPorts": ports,
			"Labels": map[string]string{
				"org.opencontainers.image.title": "Troupe", "org.opencontainers.image.description": summary,
				"org.opencontainers.image.version": r.plain(), "org.opencontainers.image.revision": r.commit, "org.opencontainers.image.created": at,
			},
		},
	}
}
