package synod_test

import (
	"context"
	"fmt"
	"log"

	synod "example.org/synod.git/client/go"
)

func Example() {
	ctx := context.Background()
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	_, err = client.Put(ctx, "/app/colour", []byte("blue"), synod.WithParents())
	if err != nil {
		log.Fatal(err)
	}
	node, err := client.Get(ctx, "/app/colour")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", node.Data)
	// Output: blue
}

func ExampleClient_Watch() {
	ctx := context.Background()
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	watch, err := client.Watch(ctx, "/flags", synod.WithSubtree())
	if err != nil {
		log.Fatal(err)
	}
	defer watch.Close()
	_, err = client.Put(ctx, "/flags/beta", []byte("on"), synod.WithParents())
	if err != nil {
		log.Fatal(err)
	}
	event, err := watch.Next(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range event.Changes {
		fmt.Println(change.Kind, change.Path)
	}
	// Output:
	// created /flags
	// created /flags/beta
}

func ExampleClient_Lock() {
	ctx := context.Background()
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	lock, err := client.Lock(ctx, "/locks/report")
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Unlock(ctx)
	_, err = client.Put(lock.Context(), "/report", []byte("done"), lock.Guard())
	fmt.Println(err)
	// Output: <nil>
}

func ExampleClient_Lead() {
	ctx := context.Background()
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	err = client.Lead(ctx, "/leaders/mail", []byte("host-1"), func(ctx context.Context, term *synod.Term) error {
		fmt.Println("leading")
		_, err := client.Put(ctx, "/mail", []byte("sent"), term.Guard())
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: leading
}

func ExampleClient_Register() {
	ctx := context.Background()
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ready := synod.Check{Run: func(context.Context) error { return nil }}
	registration, err := client.Register(ctx, "db", synod.Instance{Address: "10.0.0.7", Port: 5432}, ready)
	if err != nil {
		log.Fatal(err)
	}
	defer registration.Deregister(ctx)

	db, err := client.NewResolver(ctx, "db")
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	err = db.Wait(ctx)
	if err != nil {
		log.Fatal(err)
	}
	instance, err := db.Pick()
	fmt.Println(instance.HostPort(), err)
	// Output: 10.0.0.7:5432 <nil>
}
