module example.org/synod.git/client/go

go 1.19

require (
	github.com/tidwall/btree v1.7.0
	github.com/zeebo/xxh3 v1.0.2
)

require github.com/klauspost/cpuid/v2 v2.0.9 // indirect
