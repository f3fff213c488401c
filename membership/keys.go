package membership

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"
)

// replaceKeys makes a keyring hold exactly these keys, with the first as primary, while gossip is
// running. keys must not be empty.
//
// The keyring returns its own slice to readers, and removes a key by shifting the later ones. A
// reader could see a half-finished shift unless the removed key is the last, so unwanted keys are
// first moved to the end.
func replaceKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, key := range keys {
		if err := ring.AddKey(slices.Clone(key)); err != nil {
			return fmt.Errorf("%w: %w", ErrOption, err)
		}
	}
	use := func(key []byte) {
		if err := ring.UseKey(key); err != nil {
			panic("membership: a gossip key that was just added is missing from the keyring")
		}
	}
	use(keys[0])
	unwanted := func(key []byte) bool {
		return !slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
	}
	for {
		held := ring.GetKeys()
		if !slices.ContainsFunc(held, unwanted) {
			return nil
		}
		if last := held[len(held)-1]; !unwanted(last) {
			use(last) // moves it from last to second place
			use(keys[0])
		} else if err := ring.RemoveKey(last); err != nil {
			return err
		}
	}
}
