package config

// given returns the settings with zeros in place of defaults.
func (e *Effective) given() Config {
	var given Config
	for _, v := range e.Values {
		if v.From != fromDefault {
			_ = v.set(&given, v.Text) // Load has accepted it
		}
	}
	return given
}
