// Command client sends puts and gets at a fixed rate, with one of several strategies against a slow member, and
// reports each request to `recorder run --app`. See docs/results/remedies.md.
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
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	_ "google.golang.org/grpc/balancer/leastrequest"
)

const (
	requestTimeout = time.Second
	hedgeAfter     = 20 * time.Millisecond
	keys           = 100
)

var (
	rate      = flag.Int("rate", 100, "requests per second")
	gets      = flag.Int("gets", 50, "percentage of the requests that are gets; the others are puts")
	strategy  = flag.String("strategy", "default", "default, keepalive, require-leader, least-request or hedged")
	streamsAt = flag.String("streams-at", "", "keep a watch and a lease stream open at this endpoint")

	// Unlike an encoder, a logger may be used concurrently.
	operations = log.New(os.Stdout, "", 0)
)

func main() {
	flag.Parse()
	if *rate < 1 || *rate > 100_000 || *gets < 0 || *gets > 100 {
		log.Fatal("-rate must be between 1 and 100000, and -gets between 0 and 100")
	}
	ctx := context.Background()
	config := clientv3.Config{Endpoints: strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ",")}
	get := plainGet
	switch *strategy {
	case "default":
	case "keepalive":
		// grpc-go raises any shorter time to 10 s.
		config.DialKeepAliveTime = 10 * time.Second
		config.DialKeepAliveTimeout = time.Second
	case "require-leader":
		ctx = clientv3.WithRequireLeader(ctx)
	case "least-request":
		config.DialOptions = []grpc.DialOption{
			// clientv3 asks for round-robin through a service config.
			grpc.WithDisableServiceConfig(),
			grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"least_request_experimental": {"choiceCount": 10}}]}`),
		}
	case "hedged":
		get = hedgedGet
	default:
		log.Fatalf("unknown -strategy %q; see -help", *strategy)
	}
	client, err := connect(ctx, config)
	if err != nil {
		log.Fatal(err)
	}
	// Each request has a goroutine and counts from when it was due, so that a slow one neither delays nor hides others.
	for due := time.Now(); ; due = due.Add(time.Second / time.Duration(*rate)) {
		time.Sleep(time.Until(due))
		go send(ctx, client, get, due)
	}
}

// connect opens the streams before the client knows the other members, because a stream stays where it began.
func connect(ctx context.Context, config clientv3.Config) (*clientv3.Client, error) {
	if *streamsAt == "" {
		return clientv3.New(config)
	}
	endpoints := config.Endpoints
	config.Endpoints = []string{*streamsAt}
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	if _, err := concurrency.NewSession(client); err != nil {
		return nil, err
	}
	created := <-client.Watch(ctx, "client/idle", clientv3.WithCreatedNotify())
	client.SetEndpoints(endpoints...)
	return client, created.Err()
}

type getFunc func(ctx context.Context, client *clientv3.Client, key string) error

func plainGet(ctx context.Context, client *clientv3.Client, key string) error {
	_, err := client.Get(ctx, key)
	return err
}

// hedgedGet repeats a slow get once, and takes the first result. Never do this with puts: both may be applied.
func hedgedGet(ctx context.Context, client *clientv3.Client, key string) error {
	results := make(chan error, 2)
	attempt := func() { results <- plainGet(ctx, client, key) }
	second := time.AfterFunc(hedgeAfter, attempt)
	defer second.Stop()
	go attempt()
	return <-results
}

func send(ctx context.Context, client *clientv3.Client, get getFunc, due time.Time) {
	ctx, cancel := context.WithDeadline(ctx, due.Add(requestTimeout))
	defer cancel()
	key := fmt.Sprint("client/", rand.N(keys))
	if rand.N(100) < *gets {
		report("get", due, get(ctx, client, key))
	} else {
		_, err := client.Put(ctx, key, due.String())
		report("put", due, err)
	}
}

// report prints the line of JSON that the recorder turns into a row.
func report(name string, due time.Time, failure error) {
	operation := map[string]any{
		"laggard_operation": name,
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
