package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// work is a worker of a share group. It never returns.
func work(cfg *config, pause time.Duration) {
	var confirmed, refused atomic.Int64 // responses to acknowledgements
	client := must(kgo.NewClient(kgo.SeedBrokers(cfg.brokers...), kgo.ConsumeTopics(cfg.topic), kgo.ShareGroup(cfg.group),
		kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict(),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				log.Print("acknowledge: ", err)
				refused.Add(1)
			} else if len(results) > 0 {
				confirmed.Add(1)
			}
		})))
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			log.Print("poll: ", err)
		}
		confirmedBefore, refusedBefore := confirmed.Load(), refused.Load()
		var accepted []string
		for r := range fetches.RecordsAll() {
			delivery := fmt.Sprint(r.Offset, r.DeliveryCount())
			fmt.Printf("received %s franz-go %s\n", delivery, r.Value)
			time.Sleep(pause)
			if bytes.Contains(r.Value, []byte(`" 404 `)) {
				r.Ack(kgo.AckRelease)
				continue
			}
			fmt.Println("processed", delivery)
			r.Ack(kgo.AckAccept)
			accepted = append(accepted, delivery)
		}
		if client.FlushAcks(context.Background()) == nil && confirmed.Load() > confirmedBefore && refused.Load() == refusedBefore {
			for _, delivery := range accepted {
				fmt.Println("confirmed", delivery)
			}
		}
	}
}
