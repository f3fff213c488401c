package schemaclient

import (
	"context"
	"net/http"
	"net/url"
)

// In this file, the subject "" means the whole registry.

// ConfigPath returns the path of a subject's configuration.
func ConfigPath(subject string) string { return settingPath("/config", subject) }

// ModePath returns the path of a subject's mode.
func ModePath(subject string) string { return settingPath("/mode", subject) }

func settingPath(base, subject string) string {
	if subject == "" {
		return base
	}
	return base + "/" + url.PathEscape(subject)
}

// setting returns a field of a subject's settings, or else of the registry's.
func (c *Client) setting(ctx context.Context, base, subject, field string) (value string, inherited bool, err error) {
	fields, err := get[map[string]any](ctx, c, settingPath(base, subject))
	value, _ = fields[field].(string)
	if subject != "" && (IsNotFound(err) || err == nil && value == "") {
		value, _, err = c.setting(ctx, base, "", field)
		return value, true, err
	}
	return value, false, err
}

// unset removes a subject's own setting, if it has one.
func (c *Client) unset(ctx context.Context, path string) error {
	if err := c.Do(ctx, http.MethodDelete, path, nil, nil); !IsNotFound(err) {
		return err
	}
	return nil
}

// Compatibility returns the level that applies to a subject, and whether that is the registry's.
func (c *Client) Compatibility(ctx context.Context, subject string) (level string, inherited bool, err error) {
	return c.setting(ctx, "/config", subject, "compatibilityLevel")
}

// SetCompatibility sets a subject's level. The level "" removes the subject's whole configuration.
func (c *Client) SetCompatibility(ctx context.Context, subject, level string) error {
	if level == "" {
		return c.unset(ctx, ConfigPath(subject))
	}
	return c.Do(ctx, http.MethodPut, ConfigPath(subject), map[string]string{"compatibility": level}, nil)
}

// Mode returns the mode that applies to a subject, and whether that is the registry's.
func (c *Client) Mode(ctx context.Context, subject string) (mode string, inherited bool, err error) {
	return c.setting(ctx, "/mode", subject, "mode")
}

// SetMode sets a subject's mode, or removes it if mode is "". IMPORT needs force if there are schemas.
func (c *Client) SetMode(ctx context.Context, subject, mode string, force bool) error {
	path := settingPath("/mode", subject)
	if mode == "" {
		return c.unset(ctx, path)
	}
	return c.Do(ctx, http.MethodPut, withFlag(path, "force", force), map[string]string{"mode": mode}, nil)
}
