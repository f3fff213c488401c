// Package quotatext parses and formats client quotas, for the CLI, the console and migrations.
package quotatext
