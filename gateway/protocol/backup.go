package protocol

import "troupe/partitions/id"

// MaxRestoreBatches limits the batches of one RestoreRecords request.
const MaxRestoreBatches = 1024

// The phases of a topic that is restored from a backup. Other topics have the empty phase.
const (
	RestoreLoading   = "loading"   // clients cannot write, or read unless it is a mirror; no retention
	RestoreLoaded    = "loaded"    // clients are served, and retention is still suspended
	RestoreConfirmed = "confirmed" // retention applies
)

// ExportMetadataRequest requests everything in the catalog that a backup holds.
type ExportMetadataRequest struct {
	// Credentials includes the users' stored credentials. If there are users, only the operator may
	// set it.
	Credentials bool
}

// ExportMetadataResponse is the catalog at one point in time, after the request arrived.
type ExportMetadataResponse struct {
	Cluster  id.Cluster
	Settings map[string]string // the cluster-wide settings that are set
	Topics   []ExportedTopic   // without internal topics
	Groups   []ExportedGroup   // the groups that have settings
	Users    []ExportedUser
	Rules    []Rule

	Revocations []Revocation
	Quotas      []Quota

	RetiredMirrors []RetiredMirror
	// DefaultSettings is as in ClusterSettingsResponse.
	DefaultSettings map[string]string

	CopiedRules []CopiedRule // those of Rules that are copies
	CopiedUsers []CopiedUser // likewise

	// OpenUntilFirstUser reports that this listener needs no login only because the cluster has never had a user.
	OpenUntilFirstUser bool
}

// RetiredMirror is a mirror that was deleted after its cut-over.
type RetiredMirror struct {
	Topic  string
	Backup uint64 // as in ExportedTopic
}

// ExportedTopic is a topic without its records and its placement.
type ExportedTopic struct {
	Topic      string
	TopicID    id.TopicID
	Created    id.Timestamp
	Partitions int32
	Settings   map[string]string // set on the topic
	Inherited  map[string]string // supplied by cluster-wide settings
	// Level is the feature level at which the topic was created. Some defaults depend on it.
	Level int32
	// InheritsRetention reports whether the topic follows the cluster's default retention.
	InheritsRetention bool
	// LegacyPolicy reports whether retention.bytes encodes an unconfirmed cleanup policy.
	LegacyPolicy bool
	// Backup identifies the backup that the topic is restored from, and Phase is the phase of that
	// restore.
	Backup uint64
	Phase  string
	// Mirror reports that the topic is copied from a live cluster, and that Backup identifies the source
	// topic. Clients can read a mirror in every phase. The step to RestoreLoaded is its cut-over.
	Mirror bool
}

// mirrorVersion is the first version of RestoreTopic and CheckRestore with mirrors.
const mirrorVersion = 2

// ExportedGroup holds the settings of a consumer group.
type ExportedGroup struct {
	Group    string
	Settings map[string]string
	ChosenBy DeadLetterUser // from feature level 31 on
}

// ExportedUser is a user, with credentials if they were requested.
type ExportedUser struct {
	User        string
	Credentials []StoredCredential
	// Salts joins the salts of the user's credentials, even if those were not requested. They tell one password
	// from the next, and are not secret. Older brokers omit them, and a restore ignores them.
	Salts []byte
}

// StoredCredential is what a broker stores of a password: the SCRAM keys of RFC 5802.
type StoredCredential struct {
	Mechanism  string
	Iterations int32
	Salt       []byte
	StoredKey  Secret
	ServerKey  Secret
}

// RestoreUserRequest creates a user, unless one of that name exists.
type RestoreUserRequest struct {
	ExportedUser
	// Source, unless it is 0, marks the user as a copy, and replaces the credentials of an earlier copy from
	// that source: see CopiedUser. It needs feature level 31.
	Source uint64
}

// RestoreUserResponse reports the outcome of a RestoreUserRequest.
type RestoreUserResponse struct {
	Kept bool // a user of that name exists with other credentials
}

// RestoreGroupRequest stores the settings of a group, unless it has some. A queue that reads only mirrors
// and has the same dead-letter topic still gets ChosenBy.
type RestoreGroupRequest struct{ ExportedGroup }

// RestoreGroupResponse confirms a RestoreGroupRequest.
type RestoreGroupResponse struct{}

// RestoreTopicRequest creates a topic in the phase RestoreLoading. It succeeds without a change if
// the topic was created from the same backup before. TopicID, Created and Phase are ignored.
type RestoreTopicRequest struct{ ExportedTopic }

// RestoreTopicResponse identifies the restored topic.
type RestoreTopicResponse struct {
	TopicID id.TopicID
	Phase   string
}

// RestoreRecordsRequest restores a range of offsets of a topic in the phase RestoreLoading. Offsets
// from From to Next that no batch covers become gaps. It is safe to retry. An empty range only
// returns the partition's end.
type RestoreRecordsRequest struct {
	Topic      string
	TopicID    id.TopicID
	Partition  int32
	From, Next id.Offset
	Batches    [][]byte // in order, with their original offsets
}

// RestoreRecordsResponse is sent when a majority of the replicas has the range on disk.
type RestoreRecordsResponse struct {
	HighWatermark id.Offset
}

// AdvanceRestoreRequest moves a restored topic to the next phase. It is safe to retry.
type AdvanceRestoreRequest struct {
	Topic   string
	TopicID id.TopicID
	Phase   string
}

// AdvanceRestoreResponse confirms an AdvanceRestoreRequest.
type AdvanceRestoreResponse struct{}
