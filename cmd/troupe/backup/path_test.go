package backup

import "testing"

func TestCheckPath(t *testing.T) {
	for path, local := range map[string]bool{
		"prod": true, "/mnt/s3://x": true, "./s3:/bucket": true, "daily-10:30": true, "daily-10:30/prod": true,
		"s3://bucket/prod": false, "file:///mnt/prod": false, "git+ssh://host": false, "s3:bucket": false,
		"ann@host:/backups": false,
	} {
		if err := CheckPath(path); (err == nil) != local {
			t.Errorf("%s: %v", path, err)
		}
	}
}
