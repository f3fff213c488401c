package protocol

// omitZero leaves a field out while its value is zero.
func omitZero[T comparable](f field, v *T) field {
	f.omit = func() bool { return *v == *new(T) }
	return f
}

func (s *OffsetSpan) numbers() []*int64 { return []*int64{(*int64)(&s.First), (*int64)(&s.Next)} }

func keptField(v *[]OffsetSpan) field { return packedField("kept_offsets", v, (*OffsetSpan).numbers) }
