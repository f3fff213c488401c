package catalog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"troupe/partitions/sorted"
)

// Scope is what an AlterSettings command applies to. The values are stored and never change.
type Scope uint8

// The scopes of settings other than a topic's.
const (
	ScopeCluster Scope = 1
	ScopeBroker  Scope = 2
	ScopeGroup   Scope = 3
)

// Limits of the settings of brokers and groups.
const (
	// MaxConfigured limits how many brokers, and how many groups, have settings of their own.
	MaxConfigured = 10_000
	// maxScopedBytes limits the name of such a group, and each of these values.
	maxScopedBytes = 255
)

// AlterSettings is a command that sets and removes settings of the cluster, a broker or a group.
type AlterSettings struct {
	Scope Scope
	Name  string // the broker's number in decimal, or the group's name; empty for the cluster
	Set   map[string]string
	Unset []string // in any order
	// ChosenBy is the client that chooses the group's dead-letter topic with this command, or nil. See
	// State.DeadLetterUsers. It needs feature level QueueKeys.
	ChosenBy *Principal
}

// String names what the command applies to.
func (c AlterSettings) String() string {
	switch c.Scope {
	case ScopeBroker:
		return "broker " + c.Name
	case ScopeGroup:
		return fmt.Sprintf("group %q", c.Name)
	}
	return "the cluster"
}

// Settings returns the settings that exist in a scope, ordered by name. Do not modify them.
func (s Scope) Settings() []Setting { return s.table() }

func (s Scope) table() settingTable {
	switch s {
	case ScopeCluster:
		return clusterTable
	case ScopeBroker:
		return brokerTable
	case ScopeGroup:
		return groupTable
	}
	return nil
}

// Stored returns the settings that were set on the cluster, a broker or a group. Do not modify them.
func (s *State) Stored(scope Scope, name string) map[string]string {
	switch scope {
	case ScopeBroker:
		return s.BrokerSettings.At(name)
	case ScopeGroup:
		return s.GroupSettings.At(name)
	}
	return s.ClusterSettings
}

// ScopedValues describes every setting of the cluster, a broker or a group, ordered by name.
func (s *State) ScopedValues(scope Scope, name string) []Value {
	var inherited map[string]string
	if scope == ScopeGroup {
		inherited = withGroupDefaults(nil, s.ClusterSettings)
	}
	return s.showDeletedDefault(scope.table().values(s.Stored(scope, name), inherited))
}

// Check returns the error with which the given state would reject the command's settings, or nil.
// It does not check that the cluster has reached KafkaParity. From Safeguards on, it assumes that a
// ClaimBucket sets the NewBucket first.
func (c AlterSettings) Check(s *State) error {
	if url := c.NewBucket(s); url != "" && s.Level >= Safeguards {
		moved := *s
		moved.ClusterSettings = s.settingsWithBucket(url)
		s = &moved
	}
	_, err := c.result(s)
	return err
}

// result returns the settings after the command.
func (c AlterSettings) result(s *State) (map[string]string, error) {
	if !validScope(c.Scope, c.Name) {
		return nil, fmt.Errorf("%q is not a valid Kafka broker ID or group name: %w", c.Name, ErrInvalidSetting)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		if c.Scope == ScopeBroker && brokerTable.lookup(name) == nil && clusterTable.lookup(name) != nil {
			return nil, fmt.Errorf("%s must be the same on all brokers: set it for the cluster (--entity-default): %w", name, ErrInvalidSetting)
		}
		limit := maxScopedBytes
		if name == QueueSharedTopics {
			limit = maxSharedTopicsBytes
		}
		if n := len(c.Set[name]); n > limit {
			return nil, fmt.Errorf("the value of %s has %d bytes: must be at most %d: %w", name, n, limit, ErrInvalidSetting)
		}
	}
	if c.ChosenBy != nil && c.ChosenBy.Token && s.Level < OIDC { // earlier releases reject it as undecodable
		return nil, s.requireLevel(OIDC, "a login with a token")
	}
	if c.ChosenBy != nil && c.ChosenBy.Copied && s.Level < SafeDefaults { // likewise
		return nil, s.requireLevel(SafeDefaults, "restoring the user that chose a dead-letter topic")
	}
	stored := s.Stored(c.Scope, c.Name)
	settings, err := c.Scope.table().altered(stored, c.Set, c.unset(stored), max(s.Level, KafkaParity))
	switch {
	case err != nil:
	case c.Scope == ScopeCluster:
		err = cmp.Or(checkClusterSettings(settings), checkSessionBounds(settings), checkOIDCSettings(settings),
			s.checkTieredTopics(settings), s.checkGroupDefaults(settings),
			s.checkProtectedTopics(settings, (*Topic).CheckProtection), s.checkScheduledDefaults(settings), s.checkLettersInherit(settings))
	case stored == nil && settings != nil && s.configured(c.Scope).Len() >= MaxConfigured:
		err = fmt.Errorf("at most %d brokers or groups can have individual settings; remove the settings "+
			"of another broker or group first: %w",
			MaxConfigured, ErrInvalidSetting)
	case c.Scope == ScopeGroup:
		effective := withGroupDefaults(settings, s.ClusterSettings)
		err = cmp.Or(c.checkSessionTimeouts(s, settings), checkGroupSettings(effective))
		if err == nil && s.Level >= Queues {
			err = c.checkQueueSettings(s, effective)
		}
		if err == nil && s.Level >= StreamsGroups {
			err = c.checkStreamsSettings(effective)
		}
	}
	return settings, err
}

func validScope(scope Scope, name string) bool {
	switch scope {
	case ScopeCluster:
		return name == ""
	case ScopeBroker:
		n, err := strconv.ParseUint(name, 10, 31)
		return err == nil && strconv.FormatUint(n, 10) == name
	case ScopeGroup:
		return name != "" && len(name) <= maxScopedBytes
	}
	return false
}

// configured returns the map that holds the settings of brokers or of groups.
func (s *State) configured(scope Scope) *sorted.Map[string, map[string]string] {
	if scope == ScopeBroker {
		return &s.BrokerSettings
	}
	return &s.GroupSettings
}

func (c AlterSettings) apply(next *State) (Result, error) {
	settings, err := c.result(next)
	if err != nil {
		return Result{}, err
	}
	if c.Scope == ScopeGroup {
		c.recordChosenBy(next, settings)
	}
	switch all := next.configured(c.Scope); {
	case c.Scope == ScopeCluster:
		next.setClusterSettings(settings)
	case settings == nil:
		*all = all.Without(c.Name)
	default:
		*all = all.With(c.Name, settings)
	}
	if c.Scope == ScopeGroup {
		next.reconfigureQueue(c.Name)
	}
	return Result{}, nil
}

func (c AlterSettings) kind() commandKind {
	if c.ChosenBy != nil {
		return kindAlterSettingsBy
	}
	return kindAlterSettings
}

func (c AlterSettings) encode(b []byte) []byte {
	b = appendNames(appendSettings(appendString(append(b, byte(c.Scope)), c.Name), c.Set), c.Unset)
	if c.ChosenBy != nil {
		b = c.ChosenBy.encode(b)
	}
	return b
}

func decodeAlterSettings(kind commandKind, r *reader) Command {
	c := AlterSettings{Scope: Scope(r.byte()), Name: r.string(), Set: r.settings(), Unset: r.names()}
	if kind == kindAlterSettingsBy {
		c.ChosenBy = r.principal()
	}
	return c
}

// encodeSettings appends the settings of the cluster, the brokers and the groups to a snapshot.
func (s *State) encodeSettings(b []byte) []byte {
	b = appendSettings(b, s.ClusterSettings)
	for _, scope := range []Scope{ScopeBroker, ScopeGroup} {
		b = binary.AppendUvarint(b, uint64(s.configured(scope).Len()))
		for name, settings := range s.configured(scope).All() {
			b = appendSettings(appendString(b, name), settings)
		}
	}
	return b
}

// decodeSettings reads what encodeSettings wrote. The state must have its topics already.
func (s *State) decodeSettings(r *reader) {
	s.setClusterSettings(r.settings())
	for _, scope := range []Scope{ScopeBroker, ScopeGroup} {
		all, last := s.configured(scope), ""
		for range r.count(3) {
			name, settings := r.string(), r.settings()
			if name <= last || settings == nil {
				r.fail()
				return
			}
			*all, last = all.With(name, settings), name
		}
	}
}
