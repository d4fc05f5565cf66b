# Support for scripts that use Go: sourced after skip.sh.  The first go in PATH is used, without the network.
# shellcheck shell=bash

need_tool go "Go 1.27"
# All build flavours share one cache.
GOCACHE=$(realpath -m "$SYNOD_BIN/../go-cache")
export GOCACHE GOPATH=$GOCACHE/path GOENV=off GOFLAGS='-buildvcs=false -modcacherw' GOPROXY=off GOTOOLCHAIN=local GOWORK=off
GO_MODULE=$(sed -n 's/^module //p' client/go/go.mod)
(cd client/go && go mod download) || skip_without "the dependencies of the Go module" "make go-modules downloads it"

# go_build OUTPUT SOURCE: builds a program that imports the module of this checkout.
go_build() {
	local source=$PWD/$2
	(cd client/go && go build -o "$1" "$source") || fail "cannot build $2 with $GO_MODULE"
}

# need_grpc: the modules that client/go/synodgrpc pins must be in the cache.
need_grpc() {
	(cd client/go/synodgrpc && go mod download) || skip_without grpc-go "make go-modules downloads it"
}
