package schemas

import (
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Request is a pointer to one of the request types in this file. Reads are linearizable. A write
// whose error is partitions.ErrOutcomeUnknown may have taken effect.
type Request interface {
	// At returns the registry's partition.
	At() id.Partition
	// Refuse returns a response with an error.
	Refuse(err error) Response

	kind() kind
	code(c *codec.Coder)
}

// Response is the response to any request. Each request type says which fields it sets. The caller
// must not modify the References of its schemas.
type Response struct {
	Err error

	Revision Revision
	Settings Settings
	Global   Settings
	NextID   ID
	// Purged changes whenever a version is deleted permanently. Every successful read sets it, so that
	// a cache can tell when its entries may be gone.
	Purged Revision

	Subjects []Subject
	Versions []Version
	Schemas  []Schema
	IDs      []ID

	// More is set if a list continues after this page.
	More bool
	// Cursor continues an Export.
	Cursor uint64
}

// Refused returns r.Err.
func (r Response) Refused() error { return r.Err }

// request has the methods that all requests share.
type request struct{}

func (request) At() id.Partition          { return id.Partition{Topic: TopicID} }
func (request) Refuse(err error) Response { return Response{Err: err} }

// GetSubject returns a subject's Revision, Settings and Versions (ascending, including soft-deleted
// ones), with Global and NextID. An unknown subject is not an error: it has no versions. For the
// subject "", Settings equals Global.
type GetSubject struct {
	request
	Subject string
	// LatestOnly limits Versions to the latest one that is not deleted.
	LatestOnly bool
}

// GetSchemas returns Schemas in the order of IDs, and leaves out unknown ones. If More is set, ask
// again for the IDs after the last schema returned.
type GetSchemas struct {
	request
	IDs []ID
}

// FindGUID returns in Schemas the schema that has a GUID, or ErrSchemaNotFound. Imports can give it
// several IDs. IDs has all of them in ascending order, and the schema has the first.
type FindGUID struct {
	request
	GUID GUID
}

// ListSubjects returns a page of Subjects, ordered by name. It includes those that have only
// settings or soft-deleted versions.
type ListSubjects struct {
	request
	Prefix string
	After  string // the last name of the previous page
}

// ListVersions returns a page of Versions, ordered by subject and number, including soft-deleted
// ones.
type ListVersions struct {
	request
	Prefix string // of the subject
	// ID, if not 0, selects the versions of one schema. If it is unknown, the error is
	// ErrSchemaNotFound.
	ID ID
	// AfterSubject and AfterVersion are the last version of the previous page.
	AfterSubject string
	AfterVersion int32
}

// ListReferrers returns in IDs, ascending, the schemas that refer directly to a version.
type ListReferrers struct {
	request
	Subject string
	Version int32
	// Deleted includes schemas that have only soft-deleted versions.
	Deleted bool
}

// Export returns a page of all Versions in order of creation, so that each follows those that it
// refers to. Schemas has the schema of each version, at the same index. It also sets Cursor,
// Global and NextID.
type Export struct {
	request
	Cursor uint64 // of the previous page, or 0
}

// Register adds a schema as a subject's next version, and returns it in Versions, with its schema
// in Schemas. It reuses the ID of a stored schema with the same hash. If a live version of the
// subject has that hash, it returns this version and changes nothing, whatever the mode and revision.
// A retry is therefore safe.
type Register struct {
	request
	Subject string
	// Revision is that of the GetSubject on which the compatibility check was based. If it is stale,
	// or a reference's ID is, the error is ErrStale.
	Revision Revision
	// Schema.ID is ignored.
	Schema Schema
	// Version, if not 0, must be the subject's next version.
	Version int32
}

// Import stores a schema with its given ID and GUID, and responds like Register. It needs
// ModeImport. It returns ErrConflict rather than change what an ID, GUID or version stands for. A
// retry is safe.
type Import struct {
	request
	Subject string
	// Version 0 means the subject's live version with this ID, or else its next version.
	Version int32
	// The references of Schema may be soft-deleted.
	Schema Schema
	// Deleted and Created apply only if the version is new. If Created is 0, the current time is used.
	Deleted bool
	Created id.Timestamp
	// AnyMode skips the check of the mode, for restoring a backup.
	AnyMode bool
	// DryRun only checks for ErrConflict. It changes nothing, and does not require the references.
	DryRun bool
}

// ReserveIDs raises the next ID to at least Next, and returns NextID.
type ReserveIDs struct {
	request
	Next ID
}

// Delete deletes one version or all versions of a subject, and returns them in Versions. A
// permanent delete needs a soft delete first. When a soft delete removes the last live version, the
// subject's settings are removed too, unless it is in ModeImport.
type Delete struct {
	request
	Subject   string
	Version   int32 // AllVersions, LatestVersion or a number
	Permanent bool
}

// Special values of Delete.Version.
const (
	AllVersions int32 = 0
	// LatestVersion is the latest live version, or for a permanent delete the latest of all.
	LatestVersion int32 = -1
)

// Undelete reverses the soft delete of a version, and responds like Register. It needs ModeImport.
// A retry is safe.
type Undelete struct {
	request
	Subject string
	Version int32
	// ID is the schema of that version. If it has another or is gone, the error is ErrStale.
	ID ID
}

// SetConfig replaces the config of a subject, or the global one if Subject is "". An empty config
// removes it. Settings has the previous values.
type SetConfig struct {
	request
	Subject  string
	Revision Revision // of the GetSubject that Config is based on; if stale, ErrStale
	Config   string
	// AnyMode skips the checks of the mode and revision, for restoring a backup.
	AnyMode bool
}

// SetMode sets the mode of a subject, or the global one if Subject is "". ModeUnset removes it.
// Settings has the previous values.
type SetMode struct {
	request
	Subject string
	Mode    Mode
	// Force allows a change to ModeImport although there are live versions.
	Force bool
}
