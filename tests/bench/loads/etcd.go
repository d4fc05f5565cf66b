// etcd's Go client.

package main

import (
	"encoding/json"
	"path"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

type etcd struct {
	*clientv3.Client
	lease *concurrency.Session
}

// With three endpoints, the library would open three connections.
func dialEtcd(number int) client {
	return &etcd{Client: must(clientv3.New(clientv3.Config{Endpoints: []string{address(number)}, TLS: tlsConfig()}))}
}

// retry repeats a request that an overloaded member has failed, as Synod's libraries do by themselves.
func retry[T any](request func() (T, error)) T {
	result, err := request()
	for err != nil && !isOver.Load() && (strings.Contains(err.Error(), "timed out") || strings.Contains(err.Error(), "too many requests")) {
		result, err = request()
	}
	return must(result, err)
}

func (c *etcd) session() *concurrency.Session {
	if c.lease == nil {
		c.lease = retry(func() (*concurrency.Session, error) {
			return concurrency.NewSession(c.Client, concurrency.WithTTL(int(sessionTimeout.Seconds())))
		})
	}
	return c.lease
}

func (c *etcd) close() {
	if c.lease != nil {
		c.lease.Close()
	}
	c.Close()
}

func (c *etcd) mkdir(string)                 {}
func (c *etcd) put(key string, value []byte) { must(c.Put(ctx, key, string(value))) }
func (c *etcd) load(prefix string) int {
	return len(must(c.Get(ctx, prefix+"/", clientv3.WithPrefix())).Kvs)
}

func (c *etcd) fill(keys []string, value []byte) {
	var ops []clientv3.Op
	for _, key := range keys {
		ops = append(ops, clientv3.OpPut(key, string(value)))
	}
	must(c.Txn(ctx).Then(ops...).Commit())
}

func (c *etcd) register(service, id string) func() {
	key := servicePath(service) + "/" + id
	lease := clientv3.WithLease(c.session().Lease())
	retry(func() (*clientv3.PutResponse, error) { return c.Put(ctx, key, record(id), lease) })
	return func() { must(c.Delete(ctx, key)) }
}

func eachEvent(responses clientv3.WatchChan, f func(key, value []byte)) {
	for response := range responses {
		for _, event := range response.Events {
			f(event.Kv.Key, event.Kv.Value)
		}
	}
}

// follow decodes the records, as Synod's resolvers do.
func (c *etcd) follow(service string) counter {
	prefix, known := servicePath(service)+"/", newView()
	apply := func(key, value []byte) {
		var instance struct {
			ID, Address string
			Port        int
			Tags        []string
			Meta        map[string]string
		}
		if len(value) > 0 {
			check(json.Unmarshal(value, &instance))
		}
		known.set(path.Base(string(key)), len(value) > 0)
	}
	first := retry(func() (*clientv3.GetResponse, error) { return c.Get(ctx, prefix, clientv3.WithPrefix()) })
	for _, pair := range first.Kvs {
		apply(pair.Key, pair.Value)
	}
	go eachEvent(c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(first.Header.Revision+1)), apply)
	return known.count
}

func (c *etcd) lock(key string) func() {
	mutex := concurrency.NewMutex(c.session(), key)
	check(mutex.Lock(ctx))
	return func() { check(mutex.Unlock(ctx)) }
}

func (c *etcd) watch(key string, onValue func(int)) {
	responses := c.Watch(ctx, key, clientv3.WithCreatedNotify())
	<-responses
	go eachEvent(responses, func(_, value []byte) { onValue(len(value)) })
}

func (c *etcd) add(key string, delta int64) (sum int64) {
	must(concurrency.NewSTM(c.Client, func(stm concurrency.STM) error {
		sum = must(strconv.ParseInt("0"+stm.Get(key), 10, 64)) + delta
		stm.Put(key, strconv.FormatInt(sum, 10))
		return nil
	}))
	return sum
}

func (c *etcd) enqueue(prefix, item string) { check(recipe.NewQueue(c.Client, prefix).Enqueue(item)) }
func (c *etcd) dequeue(prefix string) string {
	return must(recipe.NewQueue(c.Client, prefix).Dequeue())
}
