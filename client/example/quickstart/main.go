package main

import (
	"context"
	"fmt"
	"log"

	"github.com/bursar-dev/bursar/client"
)

func main() {
	ctx := context.Background()
	admin, bursar := must(client.NewAdmin(nil, "")), must(client.New(client.Options{}))
	must(admin.SyncEntities(ctx, "quill", "go-shop", client.Sync{Plan: "trial"}))                 // sign up
	shop, usage := []string{"go-shop"}, client.Usage{"input_tokens": 2000, "output_tokens": 2000} // one credit
	for range 4 {
		decision := must(bursar.Check(ctx, client.CheckRequest{Entities: shop, Model: "demo", Usage: usage}))
		if !decision.Allowed {
			fmt.Println("refused:", decision.Message)
			break
		}
		fmt.Println("allowed") // call the model here
		must(bursar.Ingest(ctx, []client.Event{{Entities: shop, Model: "demo", Usage: usage}}))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
