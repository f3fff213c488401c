package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// startWithoutRights starts a job whose input does not exist yet, as a user that may not create
// topics. The application must log each reason, and start to work by itself once both are gone.
func startWithoutRights(ctx context.Context, t *trial) (string, error) {
	j, err := groupVisits.newJob(t)
	if err != nil {
		return "", err
	}
	login, err := j.createUser(ctx)
	if err != nil {
		return "", err
	}
	// Kafka Streams waits only two intervals for its input.
	err = t.cluster.setGroupConfigs(ctx, streamsID, map[string]string{"streams.heartbeat.interval.ms": "8000"})
	if err != nil {
		return "", err
	}
	app, err := j.start(onlyInstance, "first", login)
	if err != nil {
		return "", err
	}
	if err := j.awaitNotReady(ctx, app, "Missing source topics", streamsInput); err != nil {
		return "", err
	}
	if err := errors.Join(j.createInput(ctx), j.write(ctx, len(j.lines))); err != nil {
		return "", err
	}
	if err := j.awaitNotReady(ctx, app, "cannot create "+streamsChangelog, "create"); err != nil {
		return "", err
	}
	if _, err := t.operate(ctx, "acl", "allow", streamsID, "create", "topic:"+streamsID+"-*"); err != nil {
		return "", err
	}
	j.logf("granted Create")
	if err := j.finish(ctx, app); err != nil {
		return "", err
	}
	return fmt.Sprintf("the job waited for its input and for Create, and said so; all %d counts are correct",
		len(j.want)), nil
}

// createUser gives the job a user with every right that it needs but Create, and returns its
// properties.
func (j *visitsJob) createUser(ctx context.Context) (map[string]string, error) {
	_, err := j.requireLogin(ctx,
		[]string{"user", "create", streamsID, "--new-password-file", j.keyFile("password")},
		[]string{"acl", "allow", streamsID, "read", "topic:" + streamsInput, "group:" + streamsID},
		[]string{"acl", "allow", streamsID, "read,write", "topic:" + streamsID + "-*"},
		[]string{"acl", "allow", streamsID, "write", "transactional-id:" + streamsID + "-*"})
	if err != nil {
		return nil, err
	}
	password, err := os.ReadFile(j.keyFile("password"))
	return map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
		"ssl.truststore.type": "PEM", "ssl.truststore.location": j.keyFile("authority.pem"),
		"sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required " +
			fmt.Sprintf("username=%q password=%q;", streamsID, password),
	}, err
}

// awaitNotReady waits until the application has logged a line with a status and its detail. Its
// group must not be ready then, and its changelog must not exist.
func (j *visitsJob) awaitNotReady(ctx context.Context, app instance, status, detail string) error {
	err := app.await(ctx, j.timeout, func(context.Context) error {
		for line := range strings.Lines(app.log()) {
			if _, rest, _ := strings.Cut(line, status); strings.Contains(rest, detail) {
				j.logf("the application logged: %s", strings.TrimSpace(status+rest))
				return nil
			}
		}
		return fmt.Errorf("the application has not logged %q with %q; see %s", status, detail, app.logFile)
	})
	if err != nil {
		return err
	}
	if _, err := j.awaitGroup(ctx, "NotReady", 1); err != nil {
		return err
	}
	topics, err := kadm.NewClient(j.cluster.admin).ListTopics(ctx)
	if err == nil && topics.Has(streamsChangelog) {
		err = fmt.Errorf("topic %s was created without the right to do so", streamsChangelog)
	}
	return err
}
