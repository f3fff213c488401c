package protocol

import (
	"fmt"
	"math"

	"troupe/partitions/id"
)

// This file has the constructors of fields that hold values. Those for nested structs are in
// layout.go.

// valueField is a value that write encodes and read decodes.
func valueField[T any](key string, v *T, write func(*writer, T), read func(*reader) T) field {
	return field{key: key, write: func(w *writer) { write(w, *v) }, read: func(r *reader) { *v = read(r) }}
}

func textField[T ~string](key string, v *T) field {
	return field{key: key, write: func(w *writer) { w.str(string(*v)) }, read: func(r *reader) { *v = T(r.str()) }}
}

func boolField(key string, v *bool) field { return valueField(key, v, (*writer).bool, (*reader).bool) }

// rangeField is an integer from low to high.
func rangeField[T ~int16 | ~int32 | ~int64](key string, v *T, low, high int64) field {
	return field{key: key, write: func(w *writer) { w.int(int64(*v)) }, read: func(r *reader) { *v = T(r.int(low, high)) }}
}

// intField is an integer from low to the maximum of its type.
func intField[T ~int32 | ~int64](key string, v *T, low int64) field {
	high := int64(math.MaxInt64)
	if int64(T(high)) != high {
		high = math.MaxInt32
	}
	return rangeField(key, v, low, high)
}

// uintField is an unsigned integer with the range of its type.
func uintField[T ~uint16 | ~uint64](key string, v *T) field {
	return field{key: key, write: func(w *writer) { w.uint(uint64(*v)) }, read: func(r *reader) { *v = T(r.uint(uint64(^T(0)))) }}
}

// epochField is a producer epoch of at least low.
func epochField(key string, v *int16, low int64) field { return rangeField(key, v, low, math.MaxInt16) }

// offsetField is an offset or NoOffset.
func offsetField(key string, v *id.Offset) field { return intField(key, v, int64(NoOffset)) }

// timeField is a timestamp or NoTimestamp.
func timeField(key string, v *id.Timestamp) field { return intField(key, v, int64(NoTimestamp)) }

func topicIDField(v *id.TopicID) field { return uintField("topic_id", v) }

// hexField is a 64-bit id, written as 16 hexadecimal digits.
func hexField[T ~uint64](key string, v *T) field {
	return field{
		key:   key,
		write: func(w *writer) { w.str(fmt.Sprintf("%016x", uint64(*v))) },
		read:  func(r *reader) { *v = T(r.hex()) },
	}
}

// nodeField is a broker's id. Unlike hexField, it writes 0 as an empty string.
func nodeField(key string, v *id.Node) field {
	return valueField(key, v, (*writer).node, (*reader).node)
}

// wordField is an enumeration, written as names[*v].
func wordField[T ~uint8](key string, v *T, names []string) field {
	return field{key: key, write: func(w *writer) { w.str(names[*v]) }, read: func(r *reader) { *v = T(r.oneOf(names)) }}
}

// bytesField is a byte string. The encoder copies it, so a frame never refers to the caller's
// credentials.
func bytesField[T ~[]byte](key string, v *T) field {
	return field{key: key, write: func(w *writer) { w.copied(*v) }, read: func(r *reader) { *v = r.bin() }}
}

func errorField(v **Error) field { return valueField("error", v, (*writer).error, (*reader).error) }

func settingsField(key string, v *map[string]string) field {
	return valueField(key, v, (*writer).settings, (*reader).settings)
}

// appendField is a list of up to limit values. If the key is repeated, the lists are concatenated.
func appendField[T any](key string, v *[]T, limit int, write func(*writer, T), read func(*reader) T) field {
	return field{
		key: key,
		write: func(w *writer) {
			w.array(len(*v))
			for _, element := range *v {
				write(w, element)
			}
		},
		read: func(r *reader) { r.list(limit, func(int) { *v = append(*v, read(r)) }) },
	}
}

// sliceField is a list of up to limit values. If the key is repeated, the last list wins.
func sliceField[T any](key string, v *[]T, limit int, write func(*writer, T), read func(*reader) T) field {
	f := appendField(key, v, limit, write, read)
	appendList := f.read
	f.read = func(r *reader) {
		*v = nil
		appendList(r)
	}
	return f
}

// textsField is a list of up to limit strings.
func textsField(key string, v *[]string, limit int) field {
	return sliceField(key, v, limit, (*writer).str, (*reader).str)
}

// numbersField is a list of partition numbers.
func numbersField(key string, v *[]int32) field {
	return sliceField(key, v, maxResponseItems, func(w *writer, n int32) { w.int(int64(n)) }, (*reader).partition)
}

// nodesField is a list of broker ids. It writes 0 in digits, as hexField does.
func nodesField(key string, v *[]id.Node) field {
	return sliceField(key, v, maxResponseItems, (*writer).hexNode, (*reader).node)
}

// replicasField is a list of up to MaxReplicas replica ids.
func replicasField(key string, v *[]id.Replica) field {
	return appendField(key, v, MaxReplicas, func(w *writer, n id.Replica) { w.uint(uint64(n)) }, (*reader).replica)
}

// batchesField is a list of up to limit record batches, which are not copied.
func batchesField(v *[][]byte, limit int) field {
	return sliceField("batches", v, limit, (*writer).bin, (*reader).bin)
}
