package charttest

import "testing"

func TestTiering(t *testing.T) {
	objects := render(t, values("bucket"))
	set := objects["StatefulSet/troupe"]
	settings := settingsOf(t, objects, set)
	if settings["tiering.s3_endpoint"] != "https://tier.example.test" || settings["tiering.s3_region"] != "eu-west-2" {
		t.Errorf("the broker's settings are %v", settings)
	}
	if pod := set.pod(); !mounted(pod, pod.Spec.Containers[0], "/etc/troupe/bucket/ca.crt") {
		t.Errorf("the container mounts %+v", pod.Spec.Containers[0].VolumeMounts)
	}
	wantFields(t, set, `{"key":"AWS_SECRET_ACCESS_KEY","name":"tier-keys","optional":false}`,
		`"value":"/etc/troupe/bucket/ca.crt"`, "!--s3-cloud-role")
	wantFields(t, render(t, "--set=tiering.cloudRole=true")["StatefulSet/troupe"], `"--s3-cloud-role"`, "!AWS_")
	for _, unused := range []string{"--set=replicas=3", "--set=tiering=null"} {
		wantFields(t, render(t, unused)["StatefulSet/troupe"], "!--s3-", "!AWS_", "!bucket-authority")
	}
}

func TestServerSideEncryption(t *testing.T) {
	const key = "arn:aws:kms:eu-west-2:111122223333:key/tier"
	objects := render(t, values("bucket"), "--set=tiering.sse=aws:kms,tiering.sseKmsKeyId="+key,
		"--set=backup.bucket.sse=aws:kms:dsse,backup.bucket.sseKmsKeyId=alias/backups")
	settings := settingsOf(t, objects, objects["StatefulSet/troupe"])
	if settings["tiering.s3_sse"] != "aws:kms" || settings["tiering.s3_sse_kms_key_id"] != key {
		t.Errorf("the broker's settings are %v", settings)
	}
	wantFields(t, objects["Deployment/troupe-backup"], `"--s3-sse=aws:kms:dsse"`, `"--s3-sse-kms-key-id=alias/backups"`)
}
