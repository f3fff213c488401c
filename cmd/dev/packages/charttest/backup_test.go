package charttest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// wantFields checks that a rendered object, as JSON, contains each text, or lacks it if it starts with "!".
func wantFields(t *testing.T, o *object, texts ...string) {
	t.Helper()
	encoded, err := json.Marshal(o.fields)
	check(t, err)
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(string(encoded), text) == absent {
			t.Errorf("want %s to be absent: %v, in %s", text, absent, encoded)
		}
	}
}

func TestBackupToBucket(t *testing.T) {
	objects := render(t, values("bucket"))
	deployment := objects["Deployment/troupe-backup"]
	if deployment == nil || objects["CronJob/troupe-backup"] != nil {
		t.Fatal("want a Deployment and no CronJob")
	}
	pod := deployment.pod()
	c := pod.Spec.Containers[0]
	want := []string{"backup", "s3://backups/prod: #1", "--every=5m", "--keep=288", "--metrics=:9651",
		"--broker=troupe.data.svc.cluster.local:9642", "--secret-file=/etc/troupe/cluster/secret",
		"--authority=/etc/troupe/tls/ca.crt", "--s3-endpoint=https://s3.example.test:8443", "--s3-region=eu-west-1", "--rate=50MiB"}
	if diff := cmp.Diff(want, c.Args); diff != "" {
		t.Error(diff)
	}
	if !mounted(pod, c, "/tmp") || !mounted(pod, c, "/etc/troupe/bucket/ca.crt") {
		t.Errorf("the container mounts %+v", c.VolumeMounts)
	}
	wantFields(t, deployment, `"type":"Recreate"`, `{"key":"AWS_SECRET_ACCESS_KEY","name":"bucket-keys","optional":false}`,
		`{"key":"AWS_SESSION_TOKEN","name":"bucket-keys","optional":true}`, `"value":"/etc/troupe/bucket/ca.crt"`, "!restartPolicy")

	// Each ServiceMonitor reaches only its own pods, or the alerts would mistake them.
	const service = "Service/troupe-backup-metrics"
	for monitor, only := range map[string]string{"troupe": "Service/troupe-brokers", "troupe-backup": service} {
		var selector object
		selector.Spec.Selector = objects["ServiceMonitor/"+monitor].Spec.Selector["matchLabels"].(map[string]any)
		for name, o := range objects {
			if o.Kind == "Service" && (selector.selects(o) != (name == only) || o.selects(pod) != (name == service)) {
				t.Errorf("%s: selected by the monitor %s: %v; selects the backup: %v", name, monitor, selector.selects(o), o.selects(pod))
			}
		}
	}
	wantFields(t, objects["ServiceMonitor/troupe-backup"], `"replacement":"troupe-backup","targetLabel":"job"`, `"release":"prometheus"`)
}

func TestOtherScheduledBackups(t *testing.T) {
	const on = "--set=backup.enabled=true,backup.every=1h,"
	role := render(t, on+"backup.bucket.url=s3://backups,backup.bucket.cloudRole=true,backup.bucket.serviceAccountName=writer")
	wantFields(t, role["Deployment/troupe-backup"], `"--s3-cloud-role"`, `"serviceAccountName":"writer"`, "!AWS_")
	claim := render(t, on+"backup.claimName=backups")
	wantFields(t, claim["Deployment/troupe-backup"], `"backup","/backup/troupe","--every=1h"`, `"claimName":"backups"`, "!--s3-")
}
