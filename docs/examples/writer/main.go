// Command writer is an example of an application for `recorder run --app`. It holds a lease and writes ten times a
// second, and reports each write to the recorder.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	leaseSeconds  = 5
	writeInterval = 100 * time.Millisecond
	writeTimeout  = 10 * time.Second
	// By default, the recorder kills a program 5 s after SIGTERM.
	stopTimeout = 2 * time.Second
)

// operation is the line of JSON that the recorder turns into a row.
type operation struct {
	Name     string  `json:"laggard_operation"`
	Start    float64 `json:"start_unix_s"`
	Duration float64 `json:"duration_s"`
	Error    string  `json:"error,omitempty"`
}

// Unlike an encoder, a logger may be used concurrently.
var operations = log.New(os.Stdout, "", 0)

func write(ctx context.Context, client *clientv3.Client, start time.Time) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err := client.Put(ctx, "writer/time", start.String())
	report := operation{Name: "put", Start: float64(start.UnixNano()) / 1e9, Duration: time.Since(start).Seconds()}
	if err != nil {
		report.Error = err.Error()
	}
	line, err := json.Marshal(report)
	if err != nil {
		log.Fatal(err)
	}
	operations.Print(string(line))
}

// writeUntilStopped returns after SIGTERM, once every write has been reported, so that the slowest are not missing.
func writeUntilStopped(client *clientv3.Client) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var writes sync.WaitGroup
	ticks := time.Tick(writeInterval)
	for {
		select {
		case start := <-ticks:
			// Each write has its own goroutine, so that a slow one does not delay the next.
			writes.Go(func() { write(ctx, client, start) })
		case <-stop:
			time.AfterFunc(stopTimeout, cancel)
			writes.Wait()
			return
		}
	}
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ",")})
	if err != nil {
		log.Fatal(err)
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(leaseSeconds))
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		<-session.Done()
		log.Print("lost the lease")
	}()
	writeUntilStopped(client)
}
