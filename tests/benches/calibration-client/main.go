// Command calibration-client sends the recorder's puts or gets through etcd's Go client, to the second member, and
// reports each to `recorder run --app`. It is built with the go.mod of docs/examples.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The options and times are the recorder's.
const (
	deadline         = 5 * time.Second
	keepalive        = 10 * time.Second
	keepaliveTimeout = 6 * time.Second
)

var (
	rate        = flag.Int("rate", 0, "requests per second; 0 for a closed loop")
	concurrency = flag.Int("concurrency", 16, "clients of a closed loop")
	mix         = flag.String("mix", "put", "put or get")
	keys        = flag.Int("keys", 10, "number of keys")
	valueSize   = flag.Int("value-size", 256, "bytes of a value")

	// Unlike an encoder, a logger may be used concurrently.
	operations = log.New(os.Stdout, "", 0)
)

func main() {
	flag.Parse()
	endpoints := strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ",")
	value := strings.Repeat("x", *valueSize)
	if *mix == "get" {
		fillKeys(endpoints[0], value)
	}
	client := connect(endpoints[1])
	if *rate > 0 {
		for due := time.Now(); ; due = due.Add(time.Second / time.Duration(*rate)) {
			time.Sleep(time.Until(due))
			go send(client, value, due)
		}
	}
	for range *concurrency {
		go func() {
			for {
				send(client, value, time.Now())
			}
		}()
	}
	select {}
}

func connect(endpoint string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            []string{endpoint},
		DialKeepAliveTime:    keepalive,
		DialKeepAliveTimeout: keepaliveTimeout,
	})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func key(number int) string {
	return fmt.Sprintf("%016d", number)
}

func fillKeys(endpoint, value string) {
	client := connect(endpoint)
	defer client.Close()
	for number := range *keys {
		if _, err := client.Put(context.Background(), key(number), value); err != nil {
			log.Fatal(err)
		}
	}
}

func send(client *clientv3.Client, value string, due time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), due.Add(deadline))
	defer cancel()
	var failure error
	if *mix == "get" {
		_, failure = client.Get(ctx, key(rand.N(*keys)))
	} else {
		_, failure = client.Put(ctx, key(rand.N(*keys)), value)
	}
	operation := map[string]any{
		"laggard_operation": *mix,
		"start_unix_s":      float64(due.UnixNano()) / 1e9,
		"duration_s":        time.Since(due).Seconds(),
	}
	if failure != nil {
		operation["error"] = failure.Error()
	}
	line, err := json.Marshal(operation)
	if err != nil {
		log.Fatal(err)
	}
	operations.Print(string(line))
}
