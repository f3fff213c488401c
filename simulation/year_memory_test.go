package simulation

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
)

// heapWalk measures the memory that one broker instance can reach, by the struct field that refers
// to it. The process's heap would not do: most of it belongs to the simulator, and it differs
// between runs.
//
// Slices and maps count by their lengths. The walk cannot see package variables or into closures,
// so pending timers are counted separately.
type heapWalk struct {
	bytes map[string]int
	seen  map[heapObject]bool
}

type heapObject struct {
	at     unsafe.Pointer
	of     reflect.Type
	length int
}

// frozenFields are not followed. Each keeps one earlier copy of a state that is measured elsewhere. It
// cannot grow, but appears after a fault, and so looks like growth when faults hit one partition after
// another.
var frozenFields = map[string]bool{
	// the catalog when a coordinator resigned
	"actors.coordination.known": true, "groups.Coordinator.topics": true, "transactions.Coordinator.catalog": true,
	// the catalog when the broker last fetched it from a peer, or last served a catch-up
	"actors.catalogFollower.machine": true, "catchup.moveThrottle.state": true,
	// the checkpoints with which a log was opened
	"wal.Log.recovered": true,
}

// memoryOf returns the bytes of a running broker by field.
func memoryOf(b *Broker) map[string]int {
	h := heapWalk{bytes: map[string]int{}, seen: map[heapObject]bool{}}
	h.walk(reflect.ValueOf(b.drive.Logs().(*disk.RealDisk).Directory), "roots")
	h.walk(reflect.ValueOf(b.node), "roots")
	registry := b.cluster.system.ProcessRegistry
	for _, name := range actorsOf(b) {
		process, _ := registry.GetLocal(name)
		h.walk(reflect.ValueOf(process), "roots")
	}
	return h.bytes
}

// actorsOf lists the actors of a broker's last instance.
func actorsOf(b *Broker) (names []string) {
	node := fmt.Sprintf("%s-%d/", b.name, b.starts)
	for _, bucket := range b.cluster.system.ProcessRegistry.LocalPIDs.LocalPIDs {
		bucket.IterCb(func(name string, _ any) {
			if strings.HasPrefix(name+"/", node) {
				names = append(names, name)
			}
		})
	}
	slices.Sort(names)
	return names
}

// isForeign reports whether a type is the simulator's or shared by all brokers. Mailboxes and the
// wrappers of logs are not, because they lead back to the broker's memory.
func isForeign(t reflect.Type) bool {
	return t == reflect.TypeFor[actor.ActorSystem]() || isSimulators(t) && t != reflect.TypeFor[engine.Mailbox]() && !isLog(t)
}

func isSimulators(t reflect.Type) bool { return strings.HasPrefix(t.PkgPath(), "troupe/simulation") }

func isLog(t reflect.Type) bool {
	log := reflect.TypeFor[partitions.Log]()
	return t.Implements(log) || reflect.PointerTo(t).Implements(log)
}

// visit counts a pointer, slice or map, and reports whether it is new.
func (h heapWalk) visit(v reflect.Value, field string, length int, size uintptr) bool {
	o := heapObject{v.UnsafePointer(), v.Type(), length}
	if v.IsNil() || h.seen[o] {
		return false
	}
	h.seen[o] = true
	h.bytes[field] += length * int(size)
	return true
}

func (h heapWalk) walk(v reflect.Value, field string) {
	if frozenFields[field] {
		return
	}
	switch v.Kind() {
	case reflect.String:
		h.bytes[field] += v.Len()
	case reflect.Interface:
		h.walk(v.Elem(), field)
	case reflect.Pointer:
		// Several fields may point to an object, so it counts under its type.
		if t := v.Type().Elem(); !isForeign(t) && h.visit(v, t.String(), 1, t.Size()) {
			h.walk(v.Elem(), field)
		}
	case reflect.Slice:
		if h.visit(v, field, v.Len(), v.Type().Elem().Size()) {
			h.walkElements(v, field)
		}
	case reflect.Array:
		h.walkElements(v, field)
	case reflect.Map:
		if t := v.Type(); h.visit(v, field, v.Len(), t.Key().Size()+t.Elem().Size()) {
			for key, value := range v.Seq2() {
				h.walk(key, field)
				h.walk(value, field)
			}
		}
	case reflect.Struct:
		h.walkFields(v, field)
	}
}

func (h heapWalk) walkElements(v reflect.Value, field string) {
	if v.Type().Elem().Kind() <= reflect.Complex128 {
		return // numbers refer to nothing
	}
	for i := range v.Len() {
		h.walk(v.Index(i), field)
	}
}

func (h heapWalk) walkFields(v reflect.Value, field string) {
	switch t := v.Type(); {
	case isForeign(t):
	case t.PkgPath() == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer["):
		target := t.Field(0).Type.Elem().Elem() // the field is a [0]*T
		h.walk(reflect.NewAt(target, v.FieldByName("v").UnsafePointer()), field)
	default:
		wrapper := isSimulators(t) && isLog(t)
		for i := range t.NumField() {
			if inner := v.Field(i); inner.Kind() > reflect.Complex128 && (!wrapper || isLog(inner.Type())) {
				h.walk(inner, t.String()+"."+t.Field(i).Name)
			}
		}
	}
}
