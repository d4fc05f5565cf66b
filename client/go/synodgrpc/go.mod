module example.org/synod.git/client/go/synodgrpc

go 1.27

require (
	example.org/synod.git/client/go v0.0.0-20261230011531-590b70eed437
	google.golang.org/grpc v1.86.0
)

require (
	github.com/tidwall/btree v1.8.2 // indirect
	github.com/zeebo/xxh3 v1.2.1 // indirect
	golang.org/x/net v0.60.0 // indirect
	golang.org/x/sys v0.48.0 // indirect
	golang.org/x/text v0.42.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260921155816-b14227669459 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace example.org/synod.git/client/go => ../
