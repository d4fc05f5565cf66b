module example.org/synod.git/client/go/synodgrpc

go 1.19

require (
	example.org/synod.git/client/go v0.0.0-20261230011531-590b70eed437
	google.golang.org/grpc v1.64.1
)

require (
	github.com/klauspost/cpuid/v2 v2.0.9 // indirect
	github.com/tidwall/btree v1.7.0 // indirect
	github.com/zeebo/xxh3 v1.0.2 // indirect
	golang.org/x/net v0.26.0 // indirect
	golang.org/x/sys v0.21.0 // indirect
	golang.org/x/text v0.16.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20240318140521-94a12d6c2237 // indirect
	google.golang.org/protobuf v1.33.0 // indirect
)

replace example.org/synod.git/client/go => ../
