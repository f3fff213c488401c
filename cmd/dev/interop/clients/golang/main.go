package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// config holds the command-line arguments and the settings.
type config struct {
	brokers     []string
	topic       string
	group       string
	metadataAge time.Duration // 0 keeps the library's default.

	clientID      string // "" keeps the library's default.
	readCommitted bool
	noRetries     bool
	defaultAcks   bool
	franzLogin    []kgo.Opt
}

// set applies a set command.
func (c *config) set(name, value string) {
	switch {
	case name == "client.id":
		c.clientID = value
	case name == "isolation.level" && value == "read_committed":
		c.readCommitted = true
	case name == "retries" && value == "0":
		c.noRetries = true
	case name == "acks" && value == "default":
		c.defaultAcks = true
	case name == "login":
		c.franzLogin = franzLogin(value)
	default:
		log.Fatalf("unknown setting %s=%s", name, value)
	}
}

// library is a Kafka client library.
type library interface {
	// newProducer returns a function that sends a record and later calls reportSend. The key may
	// be nil.
	newProducer() (func(key, value []byte), error)
	// consume runs one group member until ctx is done.
	consume(ctx context.Context, member string) error
	// read consumes each partition from its offset, outside the group, until ctx is done.
	read(ctx context.Context, reader string, offsets []int64) error
	// copy copies the topic in transactions, with new clients, until it fails.
	copy(output string) error
}

func main() {
	if len(os.Args) == 6 && os.Args[1] == "share-worker" {
		pause := time.Duration(must(strconv.Atoi(os.Args[5]))) * time.Millisecond
		work(&config{brokers: strings.Split(os.Args[2], ","), topic: os.Args[3], group: os.Args[4]}, pause)
	}
	if len(os.Args) != 6 {
		log.Fatal("usage: golang sarama|franz-go|kafka-go BOOTSTRAP TOPIC GROUP METADATA_AGE_MS\n" +
			"       golang share-worker BOOTSTRAP TOPIC GROUP PAUSE_MS")
	}
	age := time.Duration(must(strconv.Atoi(os.Args[5]))) * time.Millisecond
	cfg := &config{brokers: strings.Split(os.Args[2], ","), topic: os.Args[3], group: os.Args[4], metadataAge: age}
	switch os.Args[1] {
	case "sarama":
		serve(cfg, newSarama(cfg))
	case "franz-go":
		serve(cfg, franz{cfg})
	case "kafka-go":
		serve(cfg, kafkaGo{cfg})
	default:
		log.Fatalf("unknown library %q", os.Args[1])
	}
}

// serve executes commands until standard input ends.
func serve(cfg *config, lib library) {
	producers := map[string]func(key, value []byte){}
	var members sync.WaitGroup
	var cancels []context.CancelFunc
	start := func(consume func(context.Context) error) {
		ctx, cancel := context.WithCancel(context.Background())
		cancels = append(cancels, cancel)
		members.Go(func() {
			if err := consume(ctx); err != nil {
				log.Fatal(err)
			}
		})
	}
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		switch f := strings.Split(commands.Text(), " "); f[0] {
		case "set":
			cfg.set(f[1], f[2])
		case "send":
			if producers[f[1]] == nil {
				producers[f[1]] = must(lib.newProducer())
			}
			value := make([]byte, must(strconv.Atoi(f[3])))
			rand.Read(value)
			var key []byte
			if f[2] != null {
				key = []byte(f[2])
			}
			producers[f[1]](key, value)
		case "join":
			start(func(ctx context.Context) error { return lib.consume(ctx, f[1]) })
		case "read":
			var offsets []int64
			for _, offset := range f[2:] {
				offsets = append(offsets, must(strconv.ParseInt(offset, 10, 64)))
			}
			start(func(ctx context.Context) error { return lib.read(ctx, f[1], offsets) })
		case "copy":
			go keepCopying(lib, f[1])
		case "commit", "abort":
			decisions <- f[0] == "commit"
		case "leave":
			for _, cancel := range cancels {
				cancel()
			}
			members.Wait()
			fmt.Println("left")
		default:
			log.Fatalf("unknown command %q", commands.Text())
		}
	}
}

// transactionRecords is the max number of records in a transaction.
const transactionRecords = 250

// decisions carries the runner's command for the prepared transaction: true to commit.
var decisions = make(chan bool)

func keepCopying(lib library, output string) {
	for {
		fmt.Printf("error %q\n", lib.copy(output))
		time.Sleep(time.Second)
	}
}

// prepared reports a prepared transaction, and returns whether the runner wants it committed.
func prepared() bool {
	fmt.Println("prepared")
	return <-decisions
}

func reportOutcome(committed bool) {
	if committed {
		fmt.Println("committed")
	} else {
		fmt.Println("aborted")
	}
}

// null stands for a missing key or value.
const null = "-"

func reportSend(key []byte, err error) {
	name := cmp.Or(string(key), null)
	if err != nil {
		fmt.Printf("fail %s %q\n", name, err)
		return
	}
	fmt.Println("ack", name)
}

func reportRecord(member string, partition int32, offset int64, key, value []byte) {
	digest := null
	if value != nil {
		digest = fmt.Sprintf("%x", sha256.Sum256(value))
	}
	fmt.Println("record", member, partition, offset, string(key), digest)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
