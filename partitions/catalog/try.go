package catalog

// Try returns the state that a command would produce, or s and the error that would reject the command.
// It does not change s. The result is for further checks only: no log contains it.
func (s *State) Try(c Command) (*State, error) {
	f := StateMachine{state: s, maxLevel: NewestLevel}
	result := f.apply(s.Version, readCommand{command: c})
	return f.state, result.Err
}
