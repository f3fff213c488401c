package overlay

import "unsafe"

// fatal is shared with the edited runtime, which calls it before a panic or os.Exit in a bubble ends the program.
// If it returns true, only the goroutine ends.
//
//go:linkname fatal runtime.simFatal
var fatal func(reason any) bool

// labels identifies the caller's profiler labels. They are the only state that a goroutine inherits.
//
//go:linkname labels runtime/pprof.runtime_getProfLabel
func labels() unsafe.Pointer

// handlers has the arguments of OnFatal in the current run. It needs no lock, because Seed turns preemption off.
var handlers map[unsafe.Pointer]func(reason any) bool

// OnFatal sets the handler for the goroutines that share the caller's profiler labels. It receives the value of an
// unrecovered panic, or nil for os.Exit, and reports whether the program continues without that goroutine.
// OnFatal does nothing unless Seed is in effect.
func OnFatal(handler func(reason any) bool) {
	if state.on {
		handlers[labels()] = handler
	}
}

func handleFatal(reason any) bool {
	handler := handlers[labels()]
	return handler != nil && handler(reason)
}
