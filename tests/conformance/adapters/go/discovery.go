// Registrations and resolvers.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"os"
	"sync"

	synod "example.org/synod.git/client/go"
)

func (c client) register(ctx context.Context, r request) (fields, error) {
	instance := synod.Instance{ID: r.Instance, Address: r.Address, Port: r.Port, Weight: r.Weight}
	if r.Tag != "" {
		instance.Tags = []string{r.Tag}
	}
	var options []synod.RegisterOption
	if r.Check != "" {
		check := synod.TCPCheck(r.Check)
		check.Interval = millis(200)
		options = append(options, check)
	}
	if r.Background {
		options = append(options, synod.InBackground())
	}
	registration, err := c.Register(ctx, r.Service, instance, options...)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"state": func(context.Context, request) (fields, error) {
			isDrained := isClosed(registration.Drained())
			current, err := registration.State()
			result := state(current == synod.RegistrationActive, current == synod.RegistrationEnded, err)
			result["drained"] = isDrained && current != synod.RegistrationEnded
			return result, nil
		},
		"update": func(ctx context.Context, r request) (fields, error) {
			if r.Tag != "" {
				return nil, registration.Update(ctx, func(in *synod.Instance) { in.Tags = []string{r.Tag} })
			}
			return nil, registration.Update(ctx, func(in *synod.Instance) { in.Health = synod.Health(r.Health) })
		},
		"close": func(ctx context.Context, _ request) (fields, error) { return nil, registration.Deregister(ctx) },
	})
	return nil, nil
}

func (c client) services(ctx context.Context, _ request) (fields, error) {
	names, err := c.Services(ctx)
	return fields{"names": names}, err
}

type resolver struct {
	*synod.Resolver
	mu      sync.Mutex
	clients map[string]*http.Client // by the file of the trusted CA
}

func (c client) resolve(ctx context.Context, r request) (fields, error) {
	options := []synod.ResolverOption{synod.PreferZone(r.PreferZone)}
	if r.Tag != "" {
		options = append(options, synod.WithTag(r.Tag))
	}
	if r.Zone != "" {
		options = append(options, synod.WithFilter(func(in synod.Instance) bool { return in.Zone == r.Zone }))
	}
	if r.Background {
		options = append(options, synod.InBackground())
	}
	opened, err := c.NewResolver(ctx, r.Service, options...)
	if err != nil {
		return nil, err
	}
	s := &resolver{Resolver: opened, clients: map[string]*http.Client{"": {Transport: opened.Transport(nil)}}}
	objects.Store(r.ID, object{"state": s.state, "pick": s.pick, "fetch": s.fetch, "close": closer(s.Close)})
	return nil, nil
}

func (s *resolver) state(context.Context, request) (fields, error) {
	err, ids := s.Err(), []string{}
	for _, in := range s.Instances() {
		ids = append(ids, in.ID)
	}
	result := state(err == nil, errors.Is(err, synod.ErrClosed), err)
	result["instances"] = ids
	return result, nil
}

func (s *resolver) pick(context.Context, request) (fields, error) {
	in, err := s.Pick()
	return fields{"instance": in.ID}, err
}

func (s *resolver) httpClient(ca string) (*http.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients[ca] == nil {
		text, err := os.ReadFile(ca)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(text)
		s.clients[ca] = &http.Client{Transport: s.Transport(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}})}
	}
	return s.clients[ca], nil
}

func (s *resolver) fetch(ctx context.Context, r request) (fields, error) {
	httpClient, err := s.httpClient(r.CA)
	if err != nil {
		return nil, err
	}
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL, nil)
	if err != nil {
		return nil, err
	}
	response, err := httpClient.Do(get)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return fields{"status": response.StatusCode, "body": string(body)}, err
}
