// The Go client of bystanders.py, which describes its input and output.
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log"
	"os"

	synod "example.org/synod.git/client/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	return value
}

func main() {
	ctx, name := context.Background(), os.Args[1]
	client := must(synod.Dial(ctx, synod.Config{Logf: log.New(os.Stderr, name+" ", log.Lmicroseconds).Printf}))
	lock := must(client.Lock(ctx, "/locks/"+name))
	registration := must(client.Register(ctx, "bystanders", synod.Instance{ID: name, Port: 80}))
	watch := must(client.Watch(ctx, "/data/tick"))
	go func() {
		for {
			for _, change := range must(watch.Next(ctx)).Changes {
				fmt.Println(string(change.Data))
			}
		}
	}()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		must(client.Put(ctx, "/data/"+name, input.Bytes(), lock.Guard()))
		if !bytes.Equal(must(client.Get(ctx, "/data/"+name)).Data, input.Bytes()) {
			fmt.Println("a read returned another value")
		}
		must(0, lock.Err())
		must(0, registration.Err())
		fmt.Println("ok")
	}
}
