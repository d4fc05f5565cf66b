module example.org/synod.git/client/go

go 1.27

require (
	github.com/tidwall/btree v1.8.2
	github.com/zeebo/xxh3 v1.2.1
)

require golang.org/x/sys v0.41.0 // indirect
