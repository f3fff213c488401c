package oidc

import (
	"encoding/json"
	"fmt"
	"time"

	"troupe/gateway/access"
)

// maxSavedAge is how long saved keys may be used after a start. It limits how long a broker that was
// down can accept a key that the provider has withdrawn.
const maxSavedAge = 7 * 24 * time.Hour

// documents is the result of a successful fetch.
type documents struct {
	discovery discovery
	keys      *access.KeySet
	rawKeys   json.RawMessage // the JWK set from which keys was parsed
}

// Storage keeps the last keys across a restart. Its methods are not called concurrently.
type Storage interface {
	// Load returns what was saved, or nil.
	Load() ([]byte, error)
	// Save replaces that. If it fails, Load must not return the earlier content, whose keys may be withdrawn.
	Save([]byte) error
}

// savedKeys is the JSON in a Storage. It holds only public data.
//
//	{"fetched": RFC 3339 time, "configuration": discovery document, "keys": JWK set}
type savedKeys struct {
	Fetched       time.Time       `json:"fetched"`
	Configuration discovery       `json:"configuration"`
	Keys          json.RawMessage `json:"keys"`
}

func save(s Storage, d *documents, now time.Time) error {
	text, err := json.Marshal(savedKeys{Fetched: now.UTC(), Configuration: d.discovery, Keys: d.rawKeys})
	if err != nil {
		return err
	}
	return s.Save(append(text, '\n'))
}

// load returns what save has stored for an issuer. It returns nil and no error if there is nothing.
func load(s Storage, issuer string, now time.Time) (*documents, error) {
	text, err := s.Load()
	if text == nil || err != nil {
		return nil, err
	}
	var saved savedKeys
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, err
	}
	if saved.Configuration.Issuer != issuer {
		return nil, nil
	}
	if now.Sub(saved.Fetched).Abs() > maxSavedAge {
		return nil, fmt.Errorf("they were fetched at %s, and are used for only %d days", saved.Fetched.Format(time.RFC3339),
			maxSavedAge/(24*time.Hour))
	}
	keys, err := access.ParseKeySet(saved.Keys)
	if err != nil {
		return nil, err
	}
	return &documents{discovery: saved.Configuration, keys: keys, rawKeys: saved.Keys}, nil
}
