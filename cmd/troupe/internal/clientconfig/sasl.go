package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/gateway/client"
)

const mechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM"

// loadSASL sets c.mechanism and c.user.
func (c *Config) loadSASL() (err error) {
	var module loginModule
	if text := c.settings.get("sasl.jaas.config"); text != "" {
		if module, err = parseJAAS(text); err != nil {
			return fmt.Errorf("sasl.jaas.config: %w", err)
		}
	}
	handler := simpleName(c.settings.get("sasl.login.callback.handler.class"))
	switch name := strings.ToUpper(c.settings.get("sasl.mechanism", "sasl.mechanisms")); {
	case name == "PLAIN", name == "SCRAM-SHA-256", name == "SCRAM-SHA-512":
		return c.loadPassword(name, module)
	case name == "AWS_MSK_IAM", name == "OAUTHBEARER" && handler == "IAMOAuthBearerLoginCallbackHandler":
		return c.loadIAM(module) // MSK serves both mechanisms on one port
	case name == "OAUTHBEARER":
		c.mechanism, err = c.loadOAuth(module)
		return err
	case name == "GSSAPI", module.class == "Krb5LoginModule":
		return errors.New("SASL with Kerberos (GSSAPI) is not supported; use a listener with a client certificate or " +
			"with " + mechanisms)
	default:
		return fmt.Errorf("sasl.mechanism%s must be %s", quoteWord(name), mechanisms)
	}
}

func (c *Config) loadPassword(mechanism string, module loginModule) error {
	user := cmp.Or(module.options["username"], c.settings.get("sasl.username"))
	password := cmp.Or(module.options["password"], c.settings.get("sasl.password"))
	if user == "" || password == "" {
		return fmt.Errorf("%s needs a user name and a password; set sasl.username and sasl.password, or the options "+
			"username and password in sasl.jaas.config", mechanism)
	}
	if err := cmp.Or(checkFilledIn("the SASL user name", user), checkFilledIn("the SASL password", password)); err != nil {
		return err
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: strings.EqualFold(module.options["tokenauth"], "true")}
	switch mechanism {
	case "PLAIN":
		c.mechanism = plain.Auth{User: user, Pass: password}.AsMechanism()
	case "SCRAM-SHA-256":
		c.mechanism = auth.AsSha256Mechanism()
	default:
		c.mechanism = auth.AsSha512Mechanism()
	}
	c.login = []client.Option{client.WithLogin(user, password)}
	if mechanism != "PLAIN" || c.tls != nil { // the native client sends a password only over TLS
		c.login = append(c.login, client.WithMechanism(mechanism))
	}
	if singleWord.MatchString(user) {
		c.user = user
	}
	return nil
}

// loadIAM takes AWS credentials from the environment, and from no other part of AWS's provider chain.
func (c *Config) loadIAM(module loginModule) error {
	auth := aws.Auth{
		AccessKey: os.Getenv("AWS_ACCESS_KEY_ID"), SecretKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken: os.Getenv("AWS_SESSION_TOKEN"),
	}
	if auth.AccessKey == "" || auth.SecretKey == "" {
		profile := ""
		if name := module.options["awsProfileName"]; singleWord.MatchString(name) {
			profile = " --profile " + name
		}
		return fmt.Errorf("MSK IAM needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, because "+
			"profiles and instance roles are not read; set them with "+
			"`eval \"$(aws configure export-credentials --format env%s)\"`", profile)
	}
	if module.options["awsRoleArn"] != "" {
		c.warn("awsRoleArn has no effect; the credentials in the environment must be those of the role")
	}
	if auth.SessionToken != "" {
		c.warn("the AWS credentials are temporary and are not renewed; restart the command before they expire")
	}
	c.mechanism = auth.AsManagedStreamingIAMMechanism()
	return nil
}
