package charttest

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"troupe/cmd/dev/released"
)

// releasedTag is the tag of the last release's image. Any other has the program under test.
const releasedTag = "released"

// enclosure runs troupe as a given user in a read-only root directory. Like the image, that has no
// shell or other tools. It has the system's libraries, for a binary that is not static. Names are
// looked up only in its hosts file. The arguments are the root, the user, the binary and the hosts
// file; then a source, target and mode for each volume; then "--" and troupe's arguments.
const enclosure = `
	root=$1 user=$2
	mount -t tmpfs -o mode=755 tmpfs "$root"
	mkdir -p "$root/etc" "$root/usr/bin"
	echo "hosts: files" > "$root/etc/nsswitch.conf"
	bind() {
		if [ -d "$1" ]; then mkdir -p "$root$2"; else touch "$root$2"; fi
		mount --bind -o "$3" "$1" "$root$2"
	}
	bind "$3" /usr/bin/troupe ro
	bind "$4" /etc/hosts ro
	for system in /lib /lib64 /proc; do [ ! -d $system ] || bind $system $system ro; done
	shift 4
	while [ "$1" != -- ]; do bind "$1" "$2" "$3"; shift 3; done
	shift
	mount -o remount,bind,ro "$root"
	exec chroot --userspec="$user:$user" "$root" /usr/bin/troupe "$@"`

// podPath returns a path in a pod's own directory.
func (k *kubelet) podPath(pod *object, names ...string) string {
	return filepath.Join(k.directory, "pods", pod.Metadata.Name+"@"+pod.Status.PodIP, filepath.Join(names...))
}

// command returns the process of a container. All pods share one network, so the pod's address
// replaces the wildcard address. The arguments are otherwise unchanged.
func (k *kubelet) command(ctx context.Context, pod *object, c container) (*exec.Cmd, error) {
	var problems error
	args, env := c.resolve(pod, func(name string) map[string]string {
		configMap, err := k.get(core + "configmaps/" + name)
		problems = errors.Join(problems, err)
		return configMap.Data
	})
	program := k.program
	if strings.HasSuffix(c.Image, ":"+releasedTag) {
		var err error
		program, err = released.Last.Program(ctx)
		problems = errors.Join(problems, err)
	}
	line := []string{"--mount", "--propagation", "private", "sh", "-ec", enclosure, "sh",
		k.podPath(pod, "root"), fmt.Sprint(pod.Spec.SecurityContext.RunAsUser), program, k.hosts.Name()}
	for _, m := range c.VolumeMounts {
		line = append(line, k.podPath(pod, "volumes", m.Name), m.MountPath, map[bool]string{true: "ro", false: "rw"}[m.ReadOnly])
	}
	line = append(line, "--")
	for _, arg := range args {
		line = append(line, strings.ReplaceAll(arg, "=0.0.0.0:", "="+pod.Status.PodIP+":"))
	}
	command := exec.CommandContext(ctx, "unshare", line...)
	// Without their flags, these two listeners would default to all interfaces.
	command.Env = append(env, "TROUPE_PEER_ADDRESS=127.0.0.1:0", "TROUPE_GOSSIP_ADDRESS=127.0.0.1:0",
		"KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT="+k.port, "PATH="+os.Getenv("PATH"))
	return command, problems
}

// prepareVolumes creates a pod's volumes. As in Kubernetes, they belong to root and the fsGroup.
func (k *kubelet) prepareVolumes(pod *object) error {
	if err := errors.Join(os.MkdirAll(k.podPath(pod, "root"), 0o755), os.MkdirAll(k.podPath(pod, "volumes"), 0o755)); err != nil {
		return err
	}
	group := pod.Spec.SecurityContext.FSGroup
	for _, v := range pod.Spec.Volumes {
		path := k.podPath(pod, "volumes", v.Name)
		if v.PersistentVolumeClaim != nil {
			claim, err := k.get(core + "persistentvolumeclaims/" + v.PersistentVolumeClaim.ClaimName)
			disk := filepath.Join(k.directory, "disks", claim.Spec.VolumeName)
			if err := errors.Join(err, os.MkdirAll(filepath.Join(disk, "lost+found"), 0o700), os.Symlink(disk, path)); err != nil {
				return err
			}
		} else if err := os.Mkdir(path, 0o700); err != nil {
			return err
		}
		files, err := k.filesOf(pod, v)
		err = errors.Join(err, os.Chown(path, 0, group), os.Chmod(path, 0o775|fs.ModeSetgid))
		mode := fs.FileMode(0o644)
		if v.Secret != nil {
			mode = fs.FileMode(v.Secret.DefaultMode)
		}
		for name, text := range files {
			err = errors.Join(err, os.WriteFile(filepath.Join(path, name), []byte(text), mode))
		}
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	return k.refreshConfigMaps(pod)
}

// refreshConfigMaps updates the files in a pod's ConfigMap volumes.
func (k *kubelet) refreshConfigMaps(pod *object) (problems error) {
	for _, v := range pod.Spec.Volumes {
		if v.ConfigMap == nil {
			continue
		}
		configMap, err := k.get(core + "configmaps/" + v.ConfigMap.Name)
		if err != nil {
			return err
		}
		files, _ := filepath.Glob(k.podPath(pod, "volumes", v.Name, "*"))
		for _, file := range files {
			if _, kept := configMap.Data[filepath.Base(file)]; !kept {
				problems = errors.Join(problems, os.Remove(file))
			}
		}
		for name, text := range configMap.Data {
			problems = errors.Join(problems, os.WriteFile(k.podPath(pod, "volumes", v.Name, name), []byte(text), 0o644))
		}
	}
	return problems
}

// filesOf returns the files of a secret or projected volume, by name.
func (k *kubelet) filesOf(pod *object, v volume) (files map[string]string, problems error) {
	files = map[string]string{}
	add := func(data map[string]string, items []item) {
		if len(items) == 0 {
			for key := range data {
				items = append(items, item{key, key})
			}
		}
		for _, i := range items {
			files[i.Path] = data[i.Key]
		}
	}
	if v.Secret != nil {
		secret, err := k.get(core + "secrets/" + v.Secret.SecretName)
		for key, encoded := range secret.Data {
			decoded, _ := base64.StdEncoding.DecodeString(encoded)
			secret.Data[key] = string(decoded)
		}
		add(secret.Data, v.Secret.Items)
		return files, err
	}
	if v.Projected == nil {
		return nil, nil
	}
	for _, source := range v.Projected.Sources {
		if source.ConfigMap != nil {
			configMap, err := k.get(core + "configmaps/" + source.ConfigMap.Name)
			add(configMap.Data, source.ConfigMap.Items)
			problems = errors.Join(problems, err)
		} else if source.ServiceAccountToken != nil {
			var issued struct{ Status struct{ Token string } }
			err := k.call("POST", core+"serviceaccounts/"+pod.Spec.ServiceAccountName+"/token", `{"spec": {}}`, &issued)
			files[source.ServiceAccountToken.Path] = issued.Status.Token
			problems = errors.Join(problems, err)
		}
	}
	return files, problems
}
