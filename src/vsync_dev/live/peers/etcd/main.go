// The workloads of table_member.py for etcd. The arguments are the endpoints of the three members.
//
// It has the same commands, but their first argument is the node to call, as in ["put", NODE, IN_FLIGHT, SECONDS].
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const keys = 1000

var value = strings.Repeat("v", 64)
var forever = context.Background()

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func key(number int) string { return fmt.Sprint("key ", number%keys) }

// operation returns what one caller repeats.
func operation(client *etcd.Client, workload string) func() {
	switch workload {
	case "put":
		return func() { must(client.Put(forever, key(rand.Int()), value)) }
	case "read":
		return func() { must(client.Get(forever, key(rand.Int()))) }
	case "lock":
		mutex := concurrency.NewMutex(must(concurrency.NewSession(client)), "door")
		return func() {
			must(0, mutex.Lock(forever))
			must(0, mutex.Unlock(forever))
		}
	case "transaction", "transact":
		return func() {
			first := rand.Intn(keys - 1)
			must(concurrency.NewSTM(client, func(stm concurrency.STM) error {
				for _, each := range []string{key(first), key(first + 1)} {
					stm.Get(each)
					stm.Put(each, value)
				}
				return nil
			}))
		}
	}
	log.Fatal("unknown workload ", workload)
	return nil
}

// rate returns the operations per second of so many callers.
func rate(client *etcd.Client, workload string, inFlight int, duration time.Duration) float64 {
	operations := make([]func(), inFlight)
	for i := range operations {
		operations[i] = operation(client, workload)
	}
	var count atomic.Int64
	var callers sync.WaitGroup
	began := time.Now()
	for _, each := range operations {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for time.Since(began) < duration {
				each()
				count.Add(1)
			}
		}()
	}
	callers.Wait()
	return float64(count.Load()) / time.Since(began).Seconds()
}

// gap returns the longest time between two acknowledged puts. A put that a dead leader took is retried after 50 ms.
func gap(client *etcd.Client, duration time.Duration) float64 {
	began, last, longest := time.Now(), time.Now(), time.Duration(0)
	for last.Sub(began) < duration {
		limited, cancel := context.WithTimeout(forever, 50*time.Millisecond)
		if _, err := client.Put(limited, key(0), value); err == nil {
			longest, last = max(longest, time.Since(last)), time.Now()
		}
		cancel()
	}
	return longest.Seconds()
}

// leader returns the number of the leader, when there is one and all members answer.
func leader(clients []*etcd.Client) float64 {
	for ; ; time.Sleep(50 * time.Millisecond) {
		for i, client := range clients {
			must(client.Put(forever, key(0), value))
			if status := must(client.Status(forever, client.Endpoints()[0])); status.Leader == status.Header.MemberId {
				return float64(i + 1)
			}
		}
	}
}

func main() {
	var clients []*etcd.Client
	for _, endpoint := range os.Args[1:] {
		clients = append(clients, must(etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})))
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command []any
		if err := json.Unmarshal(lines.Bytes(), &command); err != nil {
			log.Fatal(err)
		}
		number := func(index int) float64 { return command[index].(float64) }
		duration := func(index int) time.Duration { return time.Duration(number(index) * float64(time.Second)) }
		client := clients[int(number(1))-1]
		switch name := command[0].(string); name {
		case "leader":
			fmt.Println(leader(clients))
		case "gap":
			fmt.Println(gap(client, duration(2)))
		default:
			fmt.Println(rate(client, name, int(number(2)), duration(3)))
		}
	}
}
