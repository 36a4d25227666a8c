// Command client sends puts and gets at a fixed rate, with one of several strategies against a slow member, and
// reports each request to `recorder run --app`. See docs/results/remedies.md.
package main

import (
	"cmp"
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
	// Until all members are connected, the balancer has no choice.
	connectTime = time.Second
)

var (
	rate      = flag.Int("rate", 100, "requests per second")
	gets      = flag.Int("gets", 50, "percentage of the requests that are gets; the others are puts")
	strategy  = flag.String("strategy", "default", "default, keepalive, require-leader, least-request or hedged")
	rowName   = flag.String("name", "", "report requests under this name instead of put and get")
	streams   = flag.String("streams", "none", "keep a watch and a lease stream open: none, shared or separate (on a second client)")
	streamsAt = flag.String("streams-at", "", "keep them open at this endpoint, instead of letting the balancer choose")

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
		// Only for frequent, concurrent requests. A stream on this client can steer them to the slow member.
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
	if err := placeStreams(ctx, client); err != nil {
		log.Fatal(err)
	}
	// Copies that start together would send in step.
	time.Sleep(rand.N(time.Second / time.Duration(*rate)))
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
	err = openStreams(ctx, client)
	client.SetEndpoints(endpoints...)
	return client, err
}

// placeStreams opens the streams where a balancer puts them, as in a program that has been running for a while.
func placeStreams(ctx context.Context, client *clientv3.Client) (err error) {
	switch *streams {
	case "none":
		return nil
	case "shared":
	case "separate":
		// Least-request counts a stream as an outstanding request, so it must not see any.
		if client, err = clientv3.New(clientv3.Config{Endpoints: client.Endpoints()}); err != nil {
			return err
		}
	default:
		return fmt.Errorf("unknown -streams %q; see -help", *streams)
	}
	client.ActiveConnection().Connect()
	time.Sleep(connectTime)
	return openStreams(ctx, client)
}

func openStreams(ctx context.Context, client *clientv3.Client) error {
	created := <-client.Watch(ctx, "client/idle", clientv3.WithCreatedNotify())
	if err := created.Err(); err != nil {
		return err
	}
	_, err := concurrency.NewSession(client)
	return err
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
		"laggard_operation": cmp.Or(*rowName, name),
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
