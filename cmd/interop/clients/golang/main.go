package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// config holds the command-line arguments.
type config struct {
	brokers     []string
	topic       string
	metadataAge time.Duration // 0 keeps the library's default.
}

// library is a Kafka client library.
type library interface {
	// newProducer returns a function that sends a record and later calls reportSend.
	newProducer() (func(key string, value []byte), error)
	// consume runs one group member until ctx is done.
	consume(ctx context.Context, member string) error
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: golang sarama|franz-go BOOTSTRAP TOPIC METADATA_AGE_MS")
	}
	age := time.Duration(must(strconv.Atoi(os.Args[4]))) * time.Millisecond
	cfg := config{brokers: strings.Split(os.Args[2], ","), topic: os.Args[3], metadataAge: age}
	switch os.Args[1] {
	case "sarama":
		serve(newSarama(cfg))
	case "franz-go":
		serve(franz{cfg})
	default:
		log.Fatalf("unknown library %q", os.Args[1])
	}
}

// serve executes commands until standard input ends.
func serve(lib library) {
	producers := map[string]func(string, []byte){}
	var members sync.WaitGroup
	var cancels []context.CancelFunc
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		switch f := strings.Split(commands.Text(), " "); f[0] {
		case "send":
			if producers[f[1]] == nil {
				producers[f[1]] = must(lib.newProducer())
			}
			value := make([]byte, must(strconv.Atoi(f[3])))
			rand.Read(value)
			producers[f[1]](f[2], value)
		case "join":
			ctx, cancel := context.WithCancel(context.Background())
			cancels = append(cancels, cancel)
			members.Go(func() {
				if err := lib.consume(ctx, f[1]); err != nil {
					log.Fatal(err)
				}
			})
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

func reportSend(key string, err error) {
	if err != nil {
		fmt.Printf("fail %s %q\n", key, err)
		return
	}
	fmt.Println("ack", key)
}

func reportRecord(member string, partition int32, offset int64, key []byte) {
	fmt.Println("record", member, partition, offset, string(key))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
