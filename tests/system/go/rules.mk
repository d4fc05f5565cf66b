# The Go module, beyond the tests in this folder.

##@ Test with other software

# Tests that run in parallel have no network.  Without the modules, they report that they are skipped.
# The manual's `go get` reads more go.mod files than a build does.  One that changes no version reads the same ones.
.PHONY: go-modules
go-modules: deps-all
	-$(Q)export GOPATH=$(abspath $(B)/../go-cache/path) GOMODCACHE= GOFLAGS=-modcacherw; \
		(cd client/go && go mod download); (cd client/go/synodgrpc && go mod download); \
		mkdir -p $(B)/go-outside && cp tests/system/go/outside/go.* $(B)/go-outside && cd $(B)/go-outside && \
		go mod download && go get "$$(go list -m google.golang.org/grpc | tr ' ' @)"

.PHONY: check-go-platforms fuzz-go
check-go-platforms: deps-all ## cross-compile the Go module for macOS, Windows and 32-bit Linux
	$(Q)cd client/go && for target in darwin/arm64 windows/amd64 linux/386; do \
		echo "  GO   $$target"; CGO_ENABLED=0 GOOS=$${target%/*} GOARCH=$${target#*/} go build ./... || exit 1; done

##@ Simulate and fuzz

fuzz-go: deps-all ## fuzz the Go module's decoders for FUZZ_SECONDS each
	$(Q)cd client/go && targets=$$(grep -ohP '^func \KFuzz\w+' *_test.go) && for target in $$targets; do \
		go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZ_SECONDS)s || exit 1; done
