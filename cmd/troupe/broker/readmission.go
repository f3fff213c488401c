package broker

import (
	"errors"

	"troupe/actors"
	"troupe/wal/directory"
)

// errRestart stops a broker that must start again, in the same process.
var errRestart = errors.New("the broker must restart")

// restart implements actors.Options.Restart.
func (b *service) restart(error) {
	b.restarting.Store(true)
	b.stop(errRestart)
}

// loadReadmission returns what `troupe cluster readmit` has recorded.
func (b *service) loadReadmission() (actors.Readmission, error) {
	_, restored, err := b.directory.Marker(directory.Restored)
	if restored {
		b.log.Info("restored from a snapshot; each partition waits for all of its replicas",
			"next", "start all brokers, or see `troupe cluster readmit --help` if one is lost")
	}
	if restored || err != nil {
		return actors.ReadmittedWithAll, err
	}
	if _, readmitted, err := b.directory.Marker(directory.Readmitted); readmitted || err != nil {
		return actors.ReadmittedAlone, err
	}
	return actors.NotReadmitted, nil
}

// rejoined implements actors.Options.Rejoined.
func (b *service) rejoined() {
	if err := errors.Join(b.directory.ClearMarker(directory.Restored), b.directory.ClearMarker(directory.Readmitted)); err != nil {
		b.log.Warn("cannot record that the broker has rejoined; the next start repeats the readmission", "reason", err)
	}
}
