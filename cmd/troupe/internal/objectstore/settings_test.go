package objectstore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/gateway/charset"
)

const (
	configFile = `[default]
region = eu-north-1
[profile ceph]
endpoint_url = https://ceph.example:8443
s3 =
  addressing_style = virtual
region = lab
[profile sso]
sso_session = work
`
	credentialsFile = "# comment\r\n[default]\r\naws_access_key_id = DEFAULT\r\naws_secret_access_key = hidden\r\n" +
		"[ceph]\naws_access_key_id=CEPH\naws_secret_access_key=hidden=\n[half]\naws_secret_access_key = hidden\n"
)

// openWith opens a store in an environment of NAME=VALUE words, with ~ for a home directory that
// has the files above. It makes no request.
func openWith(t *testing.T, url, variables string, o Options) (Store, error) {
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".aws"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{".aws/config": configFile, ".aws/credentials": credentialsFile, "broken": "[default]\nhidden\n"} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	environment := map[string]string{}
	for _, word := range strings.Fields(variables) {
		name, value, _ := strings.Cut(word, "=")
		environment[name] = strings.Replace(value, "~", home, 1)
	}
	o.Getenv = func(name string) string { return environment[name] }
	return Open(url, o)
}

const environmentKeys = "AWS_ACCESS_KEY_ID=ENV AWS_SECRET_ACCESS_KEY=hidden "

func TestSettingsPrecedence(t *testing.T) {
	for _, c := range []struct {
		variables string
		options   Options
		want      string // endpoint, region, key ID and token
	}{
		{environmentKeys, Options{}, "https://s3.us-east-1.amazonaws.com us-east-1 ENV"},
		{environmentKeys + "AWS_SESSION_TOKEN=T AWS_DEFAULT_REGION=cn-north-1", Options{}, "https://s3.cn-north-1.amazonaws.com.cn cn-north-1 ENV T"},
		{environmentKeys + "AWS_ENDPOINT_URL=https://s3.eu-west-2.amazonaws.com/", Options{}, "https://s3.eu-west-2.amazonaws.com eu-west-2 ENV"},
		{"HOME=~ AWS_SESSION_TOKEN=T", Options{}, "https://s3.eu-north-1.amazonaws.com eu-north-1 DEFAULT"},
		{"HOME=~ AWS_PROFILE=ceph", Options{}, "https://ceph.example:8443 lab CEPH"},
		{environmentKeys + "HOME=~ AWS_PROFILE=ceph AWS_REGION=a AWS_DEFAULT_REGION=b AWS_ENDPOINT_URL=http://all", Options{}, "http://all a ENV"},
		{environmentKeys + "HOME=~ AWS_ENDPOINT_URL=http://all AWS_ENDPOINT_URL_S3=http://s3", Options{Profile: "ceph"}, "http://s3 lab CEPH"},
		{"AWS_SHARED_CREDENTIALS_FILE=~/.aws/credentials AWS_REGION=a AWS_ENDPOINT_URL_S3=http://s3", Options{Endpoint: "http://flag", Region: "f"}, "http://flag f DEFAULT"},
	} {
		s, err := openWith(t, "S3://bucket/a/b/", c.variables, c.options)
		if err != nil {
			t.Errorf("%s: %v", c.variables, err)
			continue
		}
		b := s.(*bucket)
		got := strings.Join([]string{b.server.endpoint.String(), b.server.region, b.keys.current.AccessKeyID, b.keys.current.SessionToken}, " ")
		if strings.TrimSpace(got) != c.want || s.String() != "s3://bucket/a/b" || b.keys.role != nil {
			t.Errorf("%s: got %s at %q, want %q", c.variables, s, got, c.want)
		}
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, c := range []struct{ url, variables, want string }{
		{"s3://", environmentKeys, "names no bucket"},
		{"s3://ab/x", environmentKeys, "3 to 63"},
		{"s3://localhost:9000/bucket", environmentKeys, "not a server"},
		{"s3://id:hidden/more@bucket/x", environmentKeys, "must not contain credentials"},
		{"s3://bucket/x?secret=hidden", environmentKeys, "takes no parameters"},
		{"s3://bucket/a//b", environmentKeys, "empty part"},
		{"s3://bucket/a/../b", environmentKeys, "empty part"},
		{"s3://bucket/a\tb", environmentKeys, "control characters"},
		{"s3://bucket", "", "no credentials"},
		{"s3://bucket", "HOME=~ AWS_SECRET_ACCESS_KEY=hidden", "incomplete credentials in the environment"},
		{"s3://bucket", "HOME=~ AWS_PROFILE=half", "incomplete credentials in [half] of"},
		{"s3://bucket", "HOME=~ AWS_PROFILE=typo", `profile "typo" is not in`},
		{"s3://bucket", "HOME=~ AWS_PROFILE=sso", "aws configure export-credentials"},
		{"s3://bucket", "AWS_SHARED_CREDENTIALS_FILE=~/broken", "broken, line 2"},
		{"s3://bucket", environmentKeys + "AWS_ENDPOINT_URL=localhost:9000", "in AWS_ENDPOINT_URL: must be https://"},
		{"s3://bucket", environmentKeys + "AWS_ENDPOINT_URL=http://host:99999", "must be https://"},
		{"s3://bucket", environmentKeys + "AWS_ENDPOINT_URL=http://id:hidden@host", "must not contain credentials"},
		{"s3://bucket", environmentKeys + "AWS_ENDPOINT_URL=http://host/bucket", "no path"},
		{"s3://bucket", environmentKeys + "AWS_REGION=evil.example/", "invalid region in AWS_REGION"},
		{"s3://bucket", environmentKeys + "AWS_CA_BUNDLE=~/absent", "cannot read the CA bundle"},
		{"s3://bucket", environmentKeys + "AWS_CA_BUNDLE=~/broken", "no PEM certificate"},
	} {
		_, err := openWith(t, c.url, c.variables, Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s with %s: got %v, want %q", c.url, c.variables, err, c.want)
		}
	}
}

func TestCredentialsFileEncodings(t *testing.T) {
	path, spaced := filepath.Join(t.TempDir(), "credentials"), strings.Join(strings.Split(credentialsFile, ""), "\x00")
	environment := map[string]string{"AWS_SHARED_CREDENTIALS_FILE": path}
	for text, wantErr := range map[string]error{
		"\ufeff" + credentialsFile: nil, "\xff\xfe" + spaced + "\x00": nil, "\xfe\xff\x00" + spaced: nil, spaced: charset.ErrWide,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := loadProfile(Options{Getenv: func(name string) string { return environment[name] }})
		if !errors.Is(err, wantErr) || err == nil && p.values["aws_access_key_id"].value != "DEFAULT" {
			t.Errorf("%.8q: got %v, %v", text, p.values, err)
		}
	}
}

func TestRotatedKeysAreReloaded(t *testing.T) {
	s, err := openWith(t, "s3://bucket", "HOME=~", Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := s.(*bucket)
	file := filepath.Join(b.options.Getenv("HOME"), ".aws/credentials")
	if err := os.WriteFile(file, []byte(strings.Replace(credentialsFile, "DEFAULT", "ROTATED", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	b.keys.loaded = b.keys.loaded.Add(-2 * keyReloadInterval)
	if got, err := b.client.GetCreds(); err != nil || got.AccessKeyID != "ROTATED" || b.keys.IsExpired() {
		t.Errorf("got key %q, %v", got.AccessKeyID, err)
	}
}
