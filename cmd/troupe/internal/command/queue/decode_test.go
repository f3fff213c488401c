package queue

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/tools/schemaclient"
)

func TestRegistryFailureUsesNoDelivery(t *testing.T) {
	for status, returned := range map[int]bool{
		http.StatusForbidden: true, http.StatusInternalServerError: true, http.StatusNotFound: false,
	} {
		registry := schemaclient.New(func(context.Context, string, string, []byte) (int, []byte, error) {
			return status, []byte(`{"error_code":40403,"message":"no"}`), nil
		})
		handle := decoding(schemaclient.NewDecoder(registry),
			func(context.Context, *client.Delivery) error { return nil })
		err := handle(t.Context(), &client.Delivery{Record: client.Record{Value: []byte{0, 0, 0, 0, 1, 2}}})
		if err == nil || errors.Is(err, client.ErrNotAttempted) != returned {
			t.Errorf("status %d: got %v; want an error that returns the record: %t", status, err, returned)
		}
	}
}
