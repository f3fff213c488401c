package logins

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"strings"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

// javaLogin is the Java client, in Kafka's own tools.
type javaLogin struct {
	published rig.Kafka
	*rig.Secured
	jars string // empty if they are unavailable
}

func (c *javaLogin) name() string { return "Java " + launch.KafkaVersion }

func (c *javaLogin) prepare(ctx context.Context, s *rig.Secured) (err error) {
	c.Secured = s
	c.jars, err = c.published.Fetch(ctx)
	return err
}

// settings writes the Java client's properties file.
func (c *javaLogin) settings(l login) (string, error) {
	lines := []string{"bootstrap.servers=" + c.Kafka, "ssl.truststore.type=PEM", "ssl.truststore.location=" + c.File(rig.AuthorityFile)}
	module := "scram.Scram"
	if l.mechanism == plain {
		module = "plain.Plain"
	}
	if l.mechanism == certificate {
		lines = append(lines, "security.protocol=SSL", "ssl.keystore.type=PEM", "ssl.keystore.location="+c.File(rig.AnnFile))
	} else {
		lines = append(lines, "security.protocol=SASL_SSL", "sasl.mechanism="+l.mechanism, fmt.Sprintf(
			"sasl.jaas.config=org.apache.kafka.common.security.%sLoginModule required username=%q password=%q;", module, l.user, l.password))
	}
	return c.Properties("java.properties", lines...)
}

// tool runs one of Kafka's tools. option is the tool's flag for the properties file.
func (c *javaLogin) tool(ctx context.Context, l login, line, class, option string, arguments ...string) (string, error) {
	settings, err := c.settings(l)
	if err != nil {
		return "", err
	}
	return c.Run(ctx, line, "java", append([]string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", c.jars, class,
		"--bootstrap-server", c.Kafka, option, settings}, arguments...)...)
}

func (c *javaLogin) write(ctx context.Context, l login, topic, value string) (string, error) {
	return c.tool(ctx, l, value, "org.apache.kafka.tools.ConsoleProducer", "--producer.config", "--topic", topic)
}

func (c *javaLogin) read(ctx context.Context, l login, topic string) (string, error) {
	return c.tool(ctx, l, "", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--consumer.config", "--topic", topic, "--from-beginning", "--max-messages", "1")
}

// try lists the topics. The jars lack a logging library, so the console producer would not report
// why it fails.
func (c *javaLogin) try(ctx context.Context, l login) (string, error) {
	return c.tool(ctx, l, "", "org.apache.kafka.tools.TopicCommand", "--command-config", "--list")
}

// tools tests Kafka's tools for users, ACLs and topic settings.
func (c *javaLogin) tools(ctx context.Context) error {
	admin := login{scram512, "boss", c.Password}
	if err := c.Admin(ctx, "user", "create", admin.user, "--admin", "--new-password-file", c.File("password")); err != nil {
		return err
	}
	const tools = "org.apache.kafka.tools."
	const acls, configs, topics = tools + "AclCommand", tools + "ConfigCommand", tools + "TopicCommand"
	eve := []string{"--entity-type", "users", "--entity-name", "eve"}
	rule := []string{"--allow-principal", "User:eve", "--producer", "--topic", "logins"}
	for _, step := range []struct {
		class     string
		arguments []string
		want      string
	}{
		{acls, append([]string{"--add"}, rule...), "Adding ACLs"},
		{acls, []string{"--list", "--principal", "User:eve"}, "operation=WRITE"},
		{acls, append([]string{"--remove", "--force"}, rule...), ""},
		{configs, append([]string{"--alter", "--add-config", "SCRAM-SHA-256=[password=" + c.Password + "]"}, eve...), "Completed"},
		{configs, append([]string{"--describe"}, eve...), "SCRAM-SHA-256=iterations=4096"},
		{topics, []string{"--create", "--topic", "logins-kept", "--config", "retention.ms=3600000"}, "Created"},
		{configs, []string{"--alter", "--entity-type", "topics", "--entity-name", "logins-kept", "--delete-config", "retention.ms"}, "Completed"},
		{configs, []string{"--describe", "--all", "--entity-type", "topics", "--entity-name", "logins-kept"}, "retention.ms=604800000"},
	} {
		output, err := c.tool(ctx, admin, "", step.class, "--command-config", step.arguments...)
		if err != nil || !strings.Contains(output, step.want) {
			return fmt.Errorf("%s %s: %w: %s", step.class, step.arguments[0], errors.Join(errors.New("not done"), err), rig.LastLine(output))
		}
	}
	if output, err := c.try(ctx, login{scram256, "eve", c.Password}); err != nil {
		return fmt.Errorf("the user created with kafka-configs cannot log in: %w: %s", err, rig.LastLine(output))
	}
	output, err := c.tool(ctx, admin, "", acls, "--command-config", "--list")
	if err == nil && strings.Contains(output, "User:eve") {
		err = errors.New("kafka-acls --remove did not remove all ACLs")
	}
	return err
}

//go:embed words.java
var wordsProgram []byte

// words counts the words of a line with Kafka Streams, which keeps the counts in a compacted topic.
func (c *javaLogin) words(ctx context.Context) error {
	const topic, line = "logins-text", "a cat and a cat end"
	l := login{scram512, "boss", c.Password}
	if _, err := c.write(ctx, l, topic, line); err != nil {
		return err
	}
	settings, err := c.settings(l)
	if err != nil {
		return err
	}
	program := c.File("Words.java")
	if err := os.WriteFile(program, wordsProgram, 0o600); err != nil {
		return err
	}
	output, err := c.Run(ctx, "", "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", c.jars, program, settings, topic, c.File("streams"))
	if err == nil && (!strings.Contains(output, "cat=2") || !strings.Contains(output, "end=1")) {
		err = errors.New("the word counts are wrong")
	}
	if err != nil {
		return fmt.Errorf("%w: %s", err, rig.LastLine(output))
	}
	return nil
}
