// Command golang drives Confluent's Go serializers for the scenario in cmd/dev/interop/serializers.go, which
// describes its input and output. It is a separate module because that library needs cgo and has
// many dependencies.
package main
