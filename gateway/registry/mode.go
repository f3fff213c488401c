package registry

import (
	"cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

type modeBody struct {
	Mode string `json:"mode"`
}

func (c *call) getMode() (any, error) {
	resp, err := c.readSettings()
	if err != nil {
		return nil, err
	}
	if c.subject == "" || c.flag("defaultToGlobal") {
		return modeBody{schemas.EffectiveMode(resp.Settings, resp.Global).String()}, nil
	}
	if resp.Settings.Mode == schemas.ModeUnset {
		return nil, errorf(codeModeNotFound, "subject '%s' has no mode of its own", c.subject)
	}
	return modeBody{resp.Settings.Mode.String()}, nil
}

func (c *call) putMode() (any, error) {
	if err := c.requireAlterSettings(); err != nil {
		return nil, err
	}
	var body modeBody
	var fields map[string]any
	if err := cmp.Or(c.decode(&body), c.decode(&fields)); err != nil {
		return nil, err
	}
	if value, given := fields["mode"]; given && value == nil {
		_, err := c.setMode(c.subject, schemas.ModeUnset)
		return struct{}{}, err
	}
	mode, ok := schemas.ParseMode(body.Mode)
	if !ok || mode == schemas.ModeUnset {
		return nil, errorf(codeInvalidMode, "invalid mode %.40q: must be READWRITE, READONLY, READONLY_OVERRIDE or "+
			"IMPORT", body.Mode)
	}
	if mode == schemas.ModeImport {
		if err := c.requireCluster(catalog.OperationAlter); err != nil {
			return nil, err
		}
	}
	_, err := c.setMode(c.subject, mode)
	return modeBody{mode.String()}, err
}

// deleteMode removes a mode, and returns it.
func (c *call) deleteMode() (any, error) {
	if err := c.requireAlterSettings(); err != nil {
		return nil, err
	}
	if c.subject == "" && c.flag("recursive") {
		if err := c.deleteSubjectModes(); err != nil {
			return nil, err
		}
	}
	before, err := c.setMode(c.subject, schemas.ModeUnset)
	if err == nil && c.subject != "" && before.Mode == schemas.ModeUnset {
		return nil, errorf(codeSubjectNotFound, "Subject '%s' not found, or it has no mode of its own", c.subject)
	}
	return modeBody{schemas.EffectiveMode(before, schemas.Settings{}).String()}, err
}

// deleteSubjectModes removes the mode of every subject, if the client may change them all.
func (c *call) deleteSubjectModes() error {
	var names []string
	err := c.eachSubject("", func(s schemas.Subject) {
		if s.Mode != schemas.ModeUnset {
			names = append(names, s.Name)
		}
	})
	for i := 0; i < len(names) && err == nil; i++ {
		err = c.require(catalog.OperationAlterConfigs, names[i])
	}
	for i := 0; i < len(names) && err == nil; i++ {
		_, err = c.setMode(names[i], schemas.ModeUnset)
	}
	return err
}

func (c *call) setMode(subject string, mode schemas.Mode) (before schemas.Settings, err error) {
	const event = "schema registry mode changed"
	resp, err := c.storeChange(&schemas.SetMode{Subject: subject, Mode: mode, Force: c.flag("force")},
		event, "subject", subject, "mode", mode.String())
	if err == nil {
		c.client.TellChange(event, "subject", subject, "mode", mode.String(), "before", resp.Settings.Mode.String())
	}
	return resp.Settings, err
}
