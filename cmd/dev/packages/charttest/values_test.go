package charttest

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// TestRemovedValuesSurviveAnUpgrade sets each value to null. `helm upgrade --reuse-values` then
// applies that null to defaults that lack the value, and must render the same objects.
func TestRemovedValuesSurviveAnUpgrade(t *testing.T) {
	needs(t, "helm")
	directory := t.TempDir()
	for _, name := range []string{"Chart.yaml", "values.schema.json", "templates", "files"} {
		target, err := filepath.Abs(filepath.Join(chart, name))
		check(t, err)
		check(t, os.Symlink(target, filepath.Join(directory, name)))
	}
	text, err := os.ReadFile(filepath.Join(chart, "values.yaml"))
	check(t, err)
	var defaults map[string]any
	check(t, yaml.Unmarshal(text, &defaults))
	removable := 0
	withoutEach(defaults, "", func(path string) {
		set := "--set=backup.enabled=true,backup.claimName=a,monitoring.dashboard.enabled=true," + path + "=null"
		installed, err := template(t, set)
		if err != nil {
			if strings.Contains(err.Error(), "nil pointer") {
				t.Errorf("%s is not required by name: %v", path, err)
			}
			return
		}
		removable++
		text, err := yaml.Marshal(defaults)
		check(t, err)
		check(t, os.WriteFile(filepath.Join(directory, "values.yaml"), text, 0o600))
		upgraded, err := templateOf(t, directory, set)
		if err != nil {
			t.Errorf("%s: %v", path, err)
		} else if diff := cmp.Diff(installed, upgraded); diff != "" {
			t.Errorf("%s changes in an upgrade: %s", path, diff)
		}
	})
	if removable < 50 {
		t.Errorf("only %d values can be removed", removable)
	}
}

// withoutEach removes each entry of nested maps in turn, and meanwhile calls try with its path.
func withoutEach(values map[string]any, prefix string, try func(path string)) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		value := values[key]
		delete(values, key)
		try(prefix + key)
		values[key] = value
		if inner, ok := value.(map[string]any); ok {
			withoutEach(inner, prefix+key+".", try)
		}
	}
}

func TestListenersOnPort443(t *testing.T) {
	objects := render(t, values("public"))
	settings := settingsOf(t, objects, objects["StatefulSet/troupe"])
	for name, want := range map[string]string{
		"kafka.advertise_listeners": "balancer=pod-2.a.test:443,proxy=pod-2.b.test:443",
		"kafka.certificate_files":   "proxy=/etc/troupe/listeners/proxy/tls.crt",
		"kafka.key_files":           "proxy=/etc/troupe/listeners/proxy/tls.key",
	} {
		if settings[name] != want {
			t.Errorf("%s is %q, want %q", name, settings[name], want)
		}
	}
	for name, want := range map[string][2]int{"balancer": {443, 9094}, "2-balancer": {443, 9094}, "2-proxy": {9095, 9095}} {
		if p := objects["Service/troupe-"+name].Spec.Ports[0]; [2]int{p.Port, p.TargetPort} != want {
			t.Errorf("the Service %s has the ports %+v, want %v", name, p, want)
		}
	}
}

func TestClientPods(t *testing.T) {
	for name, every := range map[string]string{"Pod/troupe-test": "", "CronJob/troupe-backup": "", "Deployment/troupe-backup": "5m"} {
		pod := render(t, values("public"), "--set=backup.every="+every)[name].pod()
		args := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)[0].Args
		if pod.Metadata.Labels["team"] != "data" || !slices.Contains(args, "--authority=system") {
			t.Errorf("%s has the labels %v and the arguments %q", name, pod.Metadata.Labels, args)
		}
	}
}
