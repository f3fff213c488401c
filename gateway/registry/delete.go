package registry

import (
	"errors"

	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// deleteSubject deletes all versions of a subject, and returns their numbers.
func (c *call) deleteSubject() (any, error) {
	numbers, err := c.delete(schemas.AllVersions)
	switch {
	case errors.Is(err, schemas.ErrSoftDeleted):
		return nil, errorf(codeSubjectSoftDeleted, "%v", err)
	case errors.Is(err, schemas.ErrNotSoftDeleted):
		return nil, errorf(codeSubjectNotSoftDeleted, "%v", err)
	}
	return numbers, err
}

// deleteVersion deletes one version, and returns its number.
func (c *call) deleteVersion() (any, error) {
	number, err := c.versionNumber()
	if err != nil {
		return nil, err
	}
	numbers, err := c.delete(number)
	if err != nil {
		return nil, err
	}
	return numbers[0], nil
}

// delete does not follow an alias, so it deletes only what the request names.
func (c *call) delete(version int32) ([]int32, error) {
	if err := c.require(catalog.OperationDelete, c.subject); err != nil {
		return nil, err
	}
	permanent := c.flag("permanent")
	const event = "schema versions deleted"
	resp, err := c.storeChange(&schemas.Delete{Subject: c.subject, Version: version, Permanent: permanent},
		event, "subject", c.subject, "version", version, "permanent", permanent)
	if permanent && (err == nil || codeOf(err) == codeTimeout) {
		c.cache.clear()
	}
	if errors.Is(err, schemas.ErrSubjectNotFound) {
		err = errSubjectNotFound(c.subject)
	}
	if err != nil {
		return nil, err
	}
	numbers := make([]int32, len(resp.Versions))
	for i, v := range resp.Versions {
		numbers[i] = v.Number
	}
	c.client.TellChange(event, "subject", c.subject, "versions", numbers, "permanent", permanent)
	return numbers, nil
}
