package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"strings"

	"troupe/cmd/internal/launch"
)

// javaLogin is the Java client, in Kafka's own tools.
type javaLogin struct {
	published kafka
	*secured
	jars string // "": they cannot be had
}

func (c *javaLogin) name() string { return "Java " + launch.KafkaVersion }

func (c *javaLogin) prepare(ctx context.Context, s *secured) (err error) {
	c.secured = s
	c.jars, err = c.published.fetch(ctx)
	return err
}

// settings writes what the Java client is told.
func (c *javaLogin) settings(l login) (string, error) {
	lines := []string{"bootstrap.servers=" + c.kafka, "ssl.truststore.type=PEM", "ssl.truststore.location=" + c.file(authorityFile)}
	module := "scram.Scram"
	if l.mechanism == plain {
		module = "plain.Plain"
	}
	if l.mechanism == certificate {
		lines = append(lines, "security.protocol=SSL", "ssl.keystore.type=PEM", "ssl.keystore.location="+c.file(annFile))
	} else {
		lines = append(lines, "security.protocol=SASL_SSL", "sasl.mechanism="+l.mechanism, fmt.Sprintf(
			"sasl.jaas.config=org.apache.kafka.common.security.%sLoginModule required username=%q password=%q;", module, l.user, l.password))
	}
	return c.properties("java.properties", lines...)
}

// tool runs one of Kafka's tools. option is how it calls its file of settings.
func (c *javaLogin) tool(ctx context.Context, l login, line, class, option string, arguments ...string) (string, error) {
	settings, err := c.settings(l)
	if err != nil {
		return "", err
	}
	return c.run(ctx, line, "java", append([]string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", c.jars, class,
		"--bootstrap-server", c.kafka, option, settings}, arguments...)...)
}

func (c *javaLogin) write(ctx context.Context, l login, topic, value string) (string, error) {
	return c.tool(ctx, l, value, "org.apache.kafka.tools.ConsoleProducer", "--producer.config", "--topic", topic)
}

func (c *javaLogin) read(ctx context.Context, l login, topic string) (string, error) {
	return c.tool(ctx, l, "", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--consumer.config", "--topic", topic, "--from-beginning", "--max-messages", "1")
}

// try lists the topics: without a logging library, which the jars lack, the console producer does not tell why it fails.
func (c *javaLogin) try(ctx context.Context, l login) (string, error) {
	return c.tool(ctx, l, "", "org.apache.kafka.tools.TopicCommand", "--command-config", "--list")
}

// tools tries what Kafka's tools do about users and rules.
func (c *javaLogin) tools(ctx context.Context) error {
	boss := login{scram512, "boss", c.password}
	if err := c.admin(ctx, "user", "create", boss.user, "--admin", "--new-password-file", c.file("password")); err != nil {
		return err
	}
	const acls, configs, topics = "org.apache.kafka.tools.AclCommand", "kafka.admin.ConfigCommand", "org.apache.kafka.tools.TopicCommand"
	eve := []string{"--entity-type", "users", "--entity-name", "eve"}
	rule := []string{"--allow-principal", "User:eve", "--producer", "--topic", "logins"}
	for _, step := range []struct {
		class     string
		arguments []string
		says      string
	}{
		{acls, append([]string{"--add"}, rule...), "Adding ACLs"},
		{acls, []string{"--list", "--principal", "User:eve"}, "operation=WRITE"},
		{acls, append([]string{"--remove", "--force"}, rule...), ""},
		{configs, append([]string{"--alter", "--add-config", "SCRAM-SHA-256=[password=" + c.password + "]"}, eve...), "Completed"},
		{configs, append([]string{"--describe"}, eve...), "SCRAM-SHA-256=iterations=4096"},
		{topics, []string{"--create", "--topic", "logins-kept", "--config", "retention.ms=3600000"}, "Created"},
		{configs, []string{"--alter", "--entity-type", "topics", "--entity-name", "logins-kept", "--delete-config", "retention.ms"}, "Completed"},
		{configs, []string{"--describe", "--entity-type", "topics", "--entity-name", "logins-kept"}, "retention.ms=604800000"},
	} {
		said, err := c.tool(ctx, boss, "", step.class, "--command-config", step.arguments...)
		if err != nil || !strings.Contains(said, step.says) {
			return fmt.Errorf("%s %s: %w: %s", step.class, step.arguments[0], errors.Join(errors.New("not done"), err), lastLine(said))
		}
	}
	if said, err := c.try(ctx, login{scram256, "eve", c.password}); err != nil {
		return fmt.Errorf("the user created with kafka-configs cannot log in: %w: %s", err, lastLine(said))
	}
	said, err := c.tool(ctx, boss, "", acls, "--command-config", "--list")
	if err == nil && strings.Contains(said, "User:eve") {
		err = errors.New("kafka-acls --remove did not remove all ACLs")
	}
	return err
}

//go:embed words.java
var wordsProgram []byte

// words has Kafka Streams count the words of a line. It keeps the counts in a topic that it wants compacted.
func (c *javaLogin) words(ctx context.Context) error {
	const topic, line = "logins-text", "a cat and a cat end"
	l := login{scram512, "boss", c.password}
	if _, err := c.write(ctx, l, topic, line); err != nil {
		return err
	}
	settings, err := c.settings(l)
	if err != nil {
		return err
	}
	program := c.file("Words.java")
	if err := os.WriteFile(program, wordsProgram, 0o600); err != nil {
		return err
	}
	said, err := c.run(ctx, "", "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", c.jars, program, settings, topic, c.file("streams"))
	if err == nil && (!strings.Contains(said, "cat=2") || !strings.Contains(said, "end=1")) {
		err = errors.New("the word counts are wrong")
	}
	if err != nil {
		return fmt.Errorf("%w: %s", err, lastLine(said))
	}
	return nil
}
