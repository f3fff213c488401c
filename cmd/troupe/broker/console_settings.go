package broker

import (
	"troupe/cmd/troupe/config"
	"troupe/gateway/console"
)

// consoleSettings returns the settings for the console's broker page, without secrets.
func consoleSettings(c *config.Effective) []console.Setting {
	var settings []console.Setting
	for _, v := range c.Redacted() {
		settings = append(settings, console.Setting{Name: v.Name, Value: v.Text, Source: v.From, Description: v.Description})
	}
	return settings
}
