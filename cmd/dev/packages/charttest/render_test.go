package charttest

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// valueSets names the files in testdata.
var valueSets = []string{"required", "development", "everything", "cluster", "bucket", "public"}

func values(set string) string { return "--values=testdata/" + set + ".yaml" }

// render returns the chart's objects by KIND/NAME.
func render(t *testing.T, flags ...string) map[string]*object {
	t.Helper()
	needs(t, "helm")
	text, err := template(t, flags...)
	check(t, err)
	objects := map[string]*object{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		o := new(object)
		err := decoder.Decode(&o.fields) // rejects duplicate keys
		if errors.Is(err, io.EOF) {
			return objects
		}
		check(t, err)
		encoded, err := json.Marshal(o.fields)
		check(t, errors.Join(err, json.Unmarshal(encoded, o)))
		name := o.Kind + "/" + o.Metadata.Name
		if objects[name] != nil {
			t.Fatalf("%s is rendered twice", name)
		}
		objects[name] = o
	}
}

// spec returns a field of a rendered object's spec.
func (o *object) spec(field string) any { return o.fields["spec"].(map[string]any)[field] }

// commandOf returns the arguments and environment of a container in the pod with index 2.
func commandOf(objects map[string]*object, pod *object, c container) (args, env []string) {
	running := *pod
	running.Metadata.Name, running.Metadata.Labels = "pod-2", map[string]string{"apps.kubernetes.io/pod-index": "2"}
	running.Spec.NodeName, running.Status.PodIP = "node", "127.0.0.2"
	return c.resolve(&running, func(name string) map[string]string { return objects["ConfigMap/"+name].Data })
}

// settingsOf returns the settings that troupe derives from the command of a StatefulSet's broker.
func settingsOf(t *testing.T, objects map[string]*object, set *object) map[string]string {
	t.Helper()
	args, env := commandOf(objects, set.pod(), set.pod().Spec.Containers[0])
	if i := slices.Index(args, "--config=/run/troupe/rack.yaml"); i >= 0 {
		args[i] = "--config=" + os.DevNull
	}
	command := exec.CommandContext(t.Context(), program(t), append([]string{"config", "show", "--output=json"}, args[1:]...)...)
	command.Env = env
	out, err := command.CombinedOutput() // a warning makes the JSON invalid
	var shown []struct{ Name, Value string }
	if err := errors.Join(err, json.Unmarshal(out, &shown)); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	settings := map[string]string{}
	for _, s := range shown {
		settings[s.Name] = s.Value
	}
	return settings
}

func TestLint(t *testing.T) {
	needs(t, "helm")
	for _, set := range valueSets {
		_, err := helm(t, os.DevNull, "lint", "--strict", "--kube-version=1.34.0", chart, required, values(set))
		check(t, err)
	}
}

// TestCommands checks that troupe accepts every container's command, and that each file that the
// command names is in a volume.
func TestCommands(t *testing.T) {
	for _, set := range valueSets {
		objects := render(t, values(set))
		for name, o := range objects {
			pod := o.pod()
			if pod == nil {
				continue
			}
			if o.Kind == "StatefulSet" {
				settingsOf(t, objects, o)
			}
			for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
				args, _ := commandOf(objects, pod, c)
				for _, arg := range args {
					if path := arg[strings.LastIndex(arg, "=")+1:]; strings.Contains(arg, "$(") || filepath.IsAbs(path) && !mounted(pod, c, path) {
						t.Errorf("%s: %s, container %s: %s has an unknown variable or is in no volume", set, name, c.Name, arg)
					}
				}
				words := slices.IndexFunc(args, func(arg string) bool { return arg[0] == '-' || strings.Contains(arg, "/") })
				help, err := output(exec.CommandContext(t.Context(), program(t), append(args, "--help")...))
				if err != nil || c.Command != nil || !strings.Contains(help, "\n  troupe "+strings.Join(args[:words], " ")+" ") {
					t.Errorf("%s: %s, container %s: troupe does not accept %q: %v", set, name, c.Name, args, err)
				}
			}
		}
	}
}

func mounted(pod *object, c container, path string) bool {
	for _, m := range c.VolumeMounts {
		if strings.HasPrefix(path+"/", m.MountPath+"/") {
			return slices.ContainsFunc(pod.Spec.Volumes, func(v volume) bool { return v.Name == m.Name }) || m.Name == "data"
		}
	}
	return false
}

func TestSettings(t *testing.T) {
	objects := render(t, values("everything"))
	settings := settingsOf(t, objects, objects["StatefulSet/log"])
	for name, want := range map[string]string{
		"log.level":                     "debug",
		"log.format":                    "text",
		"gateway.batch_records":         "1000000",
		"kafka.create_topics":           "false",
		"http.trusted_proxies":          "192.0.2.1,198.51.100.0/24",
		"trace.endpoint":                "http://127.0.0.1:4318",
		"maintenance.file":              "/etc/troupe/brokers/maintenance-2",
		"maintenance.leader_delay":      "65s",
		"cluster.bootstrap_expect":      "0",
		"gateway.insecure":              "false",
		"gateway.certificate_file":      "/etc/troupe/tls/tls.crt",
		"gateway.client_authority_file": "/etc/troupe/clients/ca.crt",
		"gateway.names":                 "log,log.data,log.data.svc,log.data.svc.k8s.test,console.example.test,kafka.example.test",
		"kafka.advertise":               "pod-2.log-brokers.data.svc.k8s.test:9092",
		"kafka.advertise_listeners":     "nodes=[127.0.0.1]:30012,public=kafka-2.example.test:9094",
	} {
		if settings[name] != want {
			t.Errorf("%s is %q, want %q", name, settings[name], want)
		}
	}
}

// TestExternalServices checks the Services behind the addresses in TestSettings.
func TestExternalServices(t *testing.T) {
	objects := render(t, values("everything"))
	if port := objects["Service/log-2-nodes"].Spec.Ports[0]; port.NodePort != 30012 || port.Port != 9095 {
		t.Errorf("broker 2 has the ports %+v", port)
	}
	for name, host := range map[string]string{"log-2-public": "kafka-2.example.test", "log-public": "kafka.example.test"} {
		want := map[string]string{"scheme": "internal", "hostname": host}
		if diff := cmp.Diff(want, objects["Service/"+name].Metadata.Annotations); diff != "" {
			t.Errorf("annotations of %s: %s", name, diff)
		}
	}
	if s := objects["Service/log-2-public"].Spec; !s.PublishNotReadyAddresses || s.Selector["statefulset.kubernetes.io/pod-name"] != "log-2" {
		t.Errorf("broker 2's Service selects %v, unready pods: %v", s.Selector, s.PublishNotReadyAddresses)
	}
	for name, o := range objects {
		if o.Kind == "Service" && (o.selects(objects["CronJob/log-backup"].pod()) || o.selects(objects["Pod/log-test"])) {
			t.Errorf("%s selects a pod that is not a broker", name)
		}
	}
}

// TestBootstrap checks the fields that rule out a deadlock and a second cluster, and that neither
// scaling, maintenance nor bootstrap=false restarts the brokers.
func TestBootstrap(t *testing.T) {
	three := render(t)["StatefulSet/troupe"]
	if three.Spec.PodManagementPolicy != "Parallel" {
		t.Error("a pod's start waits for the readiness of others")
	}
	for flag, expect := range map[string]string{
		"--set=replicas=5,maintenance={0,2}": "5", "--set=replicas=5,bootstrap=false": "0",
	} {
		objects := render(t, flag)
		data := objects["ConfigMap/troupe-brokers"].Data
		if strings.Count(data["join"], ",") != 4 || data["bootstrap-expect"] != expect {
			t.Errorf("%s: the brokers get %v", flag, data)
		}
		if diff := cmp.Diff(three.spec("template"), objects["StatefulSet/troupe"].spec("template")); diff != "" {
			t.Errorf("%s changes the pods: %s", flag, diff)
		}
	}
}

// TestStopped checks that the value removes the pods, and changes nothing else.
func TestStopped(t *testing.T) {
	running, stopped := render(t, values("cluster")), render(t, values("cluster"), "--set=stopped=true")
	running["StatefulSet/troupe"].fields["spec"].(map[string]any)["replicas"] = 0
	for name, o := range running {
		if stopped[name] == nil {
			t.Errorf("%s is gone", name)
		} else if diff := cmp.Diff(o.fields, stopped[name].fields); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// TestPeerProtocol checks that the pods name the version that the brokers use.
func TestPeerProtocol(t *testing.T) {
	version := render(t)["StatefulSet/troupe"].pod().Metadata.Annotations["troupe/peer-protocol"]
	source, err := os.ReadFile("../../../../actors/remote/hello.go")
	check(t, err)
	if !strings.Contains(string(source), `"troupe/`+version+`"`) {
		t.Errorf("the chart has version %q, which package remote does not use", version)
	}
}

func TestMonitoring(t *testing.T) {
	objects := render(t, values("everything"))
	alerts, err := os.ReadFile("../../../troupe/metrics/alerts.yml")
	var rules map[string]any
	check(t, errors.Join(err, yaml.Unmarshal(alerts, &rules)))
	if diff := cmp.Diff(rules["groups"], objects["PrometheusRule/log"].spec("groups")); diff != "" {
		t.Errorf("the rules differ from alerts.yml: %s", diff)
	}
	dashboard, err := os.ReadFile("../../../troupe/metrics/dashboard.json")
	if err != nil || objects["ConfigMap/log-dashboard"].Data["troupe.json"] != string(dashboard) {
		t.Errorf("the dashboard differs from dashboard.json: %v", err)
	}

	// With a second Service, each broker would be scraped twice.
	monitor := objects["ServiceMonitor/log"]
	var selector object
	selector.Spec.Selector = monitor.Spec.Selector["matchLabels"].(map[string]any)
	for name, o := range objects {
		if o.Kind == "Service" && selector.selects(o) != (name == "Service/log-brokers") {
			t.Errorf("the ServiceMonitor selects %s: %v", name, selector.selects(o))
		}
	}
	endpoint, err := json.Marshal(monitor.spec("endpoints"))
	check(t, err)
	for _, want := range []string{`"port":"http"`, `"replacement":"troupe","targetLabel":"job"`, `"interval":"15s"`, `"targetLabel":"team"`} {
		if !strings.Contains(string(endpoint), want) {
			t.Errorf("the endpoint lacks %s: %s", want, endpoint)
		}
	}
}
