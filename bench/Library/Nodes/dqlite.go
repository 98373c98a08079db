// A dqlite node for the SQLite cases of the library benchmark. Like NodeHost.cs, it responds to each NodeRequest on its standard input with a NodeReply.
// Its only argument is the schema.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"math"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/canonical/go-dqlite/app"
	"github.com/canonical/go-dqlite/client"
)

const initialRows, insertOperation = 10000, 1

type setup struct {
	Index                    int
	Directory, ListenAddress string
	Members                  []string
}

type load struct {
	InFlight, Sql int
	Seconds       float64
}

type turn struct {
	Commands  int64
	Seconds   float64
	Latencies []int64
}

var (
	ctx  = context.Background()
	node *app.App
	db   *sql.DB
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func start(s *setup) {
	// The large latency raises the election timeout, which two busy cores would otherwise exceed.
	options := []app.Option{app.WithAddress(s.ListenAddress), app.WithNetworkLatency(500 * time.Millisecond)}
	if s.Index > 0 {
		options = append(options, app.WithCluster(s.Members[:1]))

		// dqlite makes one change of membership at a time.
		time.Sleep(time.Duration(s.Index) * 3 * time.Second)
	}
	check(os.MkdirAll(s.Directory, 0o700))
	node = must(app.New(s.Directory, options...))
	check(node.Ready(ctx))
	db = must(node.Open(ctx, "items"))
	if s.Index > 0 {
		return
	}
	for _, statement := range strings.Split(strings.TrimRight(os.Args[1], "; \n"), ";") {
		must(db.Exec(statement))
	}
	for countVoters() < len(s.Members) {
		time.Sleep(200 * time.Millisecond)
	}
}

func countVoters() (voters int) {
	leader := must(node.Leader(ctx))
	defer leader.Close()
	for _, member := range must(leader.Cluster(ctx)) {
		if member.Role == client.Voter {
			voters++
		}
	}
	return
}

func isLeader() bool {
	own := must(node.Client(ctx))
	defer own.Close()
	return must(own.Leader(ctx)).Address == node.Address()
}

func run(l *load) *turn {
	// dqlite runs one write at a time, and a second writer would only retry.
	connections, note := 8, strings.Repeat("x", 100)
	if l.Sql == insertOperation {
		connections = 1
	}
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)

	// The buckets are those of LatencyCounts.cs.
	var buckets [3000]int64
	var callers sync.WaitGroup
	startedAt := time.Now()
	for i := 0; i < l.InFlight; i++ {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for at := time.Now(); at.Sub(startedAt).Seconds() < l.Seconds; at = time.Now() {
				if l.Sql == insertOperation {
					must(db.Exec("INSERT INTO items (note) VALUES (?)", note))
				} else {
					check(db.QueryRow("SELECT note FROM items WHERE id = ?", rand.Intn(initialRows)+1).Scan(new(string)))
				}
				atomic.AddInt64(&buckets[int(100*math.Log(float64(time.Since(at))))], 1)
			}
		}()
	}
	callers.Wait()
	result := &turn{Seconds: time.Since(startedAt).Seconds()}
	for bucket, count := range buckets {
		if count > 0 {
			result.Commands += count
			result.Latencies = append(result.Latencies, int64(bucket), count)
		}
	}
	return result
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var order struct {
			Start *setup
			Load  *load
			Stop  bool
		}
		var reply struct {
			IsLeader bool
			Applied  int64
			Turn     *turn
		}
		check(input.Decode(&order))
		if order.Start != nil {
			start(order.Start)
		}
		if order.Load != nil {
			reply.Turn = run(order.Load)
		}
		if order.Stop {
			db.Close()
			node.Close()
		} else {
			reply.IsLeader = isLeader()
			check(db.QueryRow("SELECT max(id) - ? FROM items", initialRows).Scan(&reply.Applied))
		}
		check(json.NewEncoder(os.Stdout).Encode(reply))
	}
}
