// Command fold applies a log of the catalog that it reads, as batches with their lengths in front (u32, little endian), and prints for
// each whether its last command was refused, and the snapshot of the state after it.
package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"troupe/partitions/catalog"
)

func main() {
	fold, in, out := catalog.NewFold(), bufio.NewReader(os.Stdin), bufio.NewWriter(os.Stdout)
	for {
		var length uint32
		err := binary.Read(in, binary.LittleEndian, &length)
		if errors.Is(err, io.EOF) {
			break
		}
		batch := make([]byte, length)
		if err == nil {
			_, err = io.ReadFull(in, batch)
		}
		if err != nil {
			log.Fatal(err)
		}
		switch result := fold.Apply(fold.State().Version, batch).(type) {
		case catalog.Result:
			fmt.Fprintf(out, "%t %x\n", result.Err != nil, fold.Snapshot())
		default:
			log.Fatalf("at offset %d: %v", fold.State().Version, result)
		}
	}
	if err := out.Flush(); err != nil {
		log.Fatal(err)
	}
}
