package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestKafkaToolsReadBrokerSettings(t *testing.T) {
	t.Parallel()
	directory, address, outside := t.TempDir(), freeAddress(t), freeAddress(t)
	if processAt(t, directory, "127.0.0.1:0", "--kafka", address, "--kafka-listeners", "outside="+outside,
		"--kafka-advertise-listeners", "outside=kafka.example:19092", "--set", "gateway.connections=77") == nil {
		t.FailNow()
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	request := func(req kmsg.Request) kmsg.Response {
		resp, err := c.Request(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}

	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "0"},
	}
	got := map[string]string{}
	for _, config := range request(describe).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		got[config.Name] = *config.Value
	}
	data := filepath.Join(directory, "data")
	for name, want := range map[string]string{
		"listeners":            "PLAINTEXT://" + address + ",OUTSIDE://" + outside,
		"advertised.listeners": "PLAINTEXT://" + address + ",OUTSIDE://kafka.example:19092",
		"log.dirs":             data,
		"max.connections":      "77",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
	if dirs := request(kmsg.NewPtrDescribeLogDirsRequest()).(*kmsg.DescribeLogDirsResponse).Dirs; dirs[0].Dir != data {
		t.Errorf("DescribeLogDirs returned %s, want %s", dirs[0].Dir, data)
	}

	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "0",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "max.connections", Value: new("5")}},
	}}
	message := request(alter).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorMessage
	if message == nil || !strings.Contains(*message, "gateway.connections") {
		t.Errorf("the error for max.connections does not name gateway.connections: %v", message)
	}

	for _, factor := range []int16{5, 6, 32767} {
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "wide", NumPartitions: 1, ReplicationFactor: factor}}
		code := request(create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
		if code != kerr.InvalidReplicationFactor.Code {
			t.Errorf("replication factor %d: got %v", factor, kerr.ErrorForCode(code))
		}
	}
}
