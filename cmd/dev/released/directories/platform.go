package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"troupe/simulation/seaweed"
)

// fillWithPlatform is fillWithFeatures with schemas, quotas and a tiered topic, all in a second backup.
func fillWithPlatform(c *cluster) error { return c.fillPlatform(func() error { return nil }) }

// fillPlatform calls more before the second backup.
func (c *cluster) fillPlatform(more func() error) error {
	const (
		first  = `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`
		second = `{"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"s","type":"string","default":""}]}`
	)
	secret := filepath.Join(c.data(0), "secret")
	err := c.each(
		line{"", "cluster settings --set offsets.retention.minutes=2147483647 --set remote.storage.url=s3://" +
			seaweed.Bucket + "/" + c.name + " --secret-file " + secret},
		line{"", "topic create tiered --set remote.storage.enable=true --set local.retention.ms=1 --set retention.ms=-1 --set segment.ms=1000"},
		line{"only in the bucket\n", "produce tiered --compression none"},

		line{first, "schema register typed-value -"},
		line{"", "topic create typed"},
		line{`{"n":1}`, "produce typed --schema typed-value"},
		line{second, "schema register typed-value -"},
		line{`{"n":2,"s":"two"}`, "produce typed --schema typed-value"},
		line{`syntax = "proto3"; message M { int64 id = 1; }`, "schema register message-value - --type protobuf"},
		line{`{"type":"object"}`, "schema register document-value - --type json"},

		line{"", "quota set client-id:export consumer_byte_rate=1MiB"},
		line{"", "quota set user:ben producer_byte_rate=2MiB"},
	)
	if err != nil {
		return err
	}
	if err := fillWithFeatures(c); err != nil {
		return err
	}
	err = c.each(
		line{"", "user create ben"},
		line{"", "acl allow ben read topic:typ* group:billing subject:typed-value"},
		line{"", "acl deny ben write topic:typed"},
	)
	if err != nil {
		return err
	}
	if err := more(); err != nil {
		return err
	}
	if err := c.await("the tiered record leaves the disks", func() error { return c.absent("only in the bucket") }); err != nil {
		return err
	}
	backup := []string{"backup", filepath.Join(c.directory, "backup"), "--secret-file", secret}
	c.record("", backup)
	_, err = c.run("", backup...)
	return err
}

// absent returns an error if a text is in the logs of a broker.
func (c *cluster) absent(text string) error {
	segments, err := filepath.Glob(filepath.Join(c.directory, "*", "data", "replicas", "*", "0*"))
	for _, path := range segments {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(text)) { // it may have just been deleted
			return fmt.Errorf("%s has %q", path, text)
		}
	}
	return err
}

// saveBucket copies the cluster's objects into the folder "bucket".
func (c *cluster) saveBucket() error {
	objects, err := c.store.List(c.ctx, c.name+"/")
	if err != nil {
		return err
	}
	for _, o := range objects {
		content, err := c.store.Read(c.ctx, o.Key)
		path := filepath.Join(c.directory, "bucket", strings.TrimPrefix(o.Key, c.name+"/"))
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, content, 0o644)); err != nil {
			return err
		}
	}
	return nil
}
