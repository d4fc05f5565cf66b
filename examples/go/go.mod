module tour

go 1.27

require example.org/synod.git/client/go v0.0.0

require (
	github.com/tidwall/btree v1.8.2 // indirect
	github.com/zeebo/xxh3 v1.2.1 // indirect
	golang.org/x/sys v0.41.0 // indirect
)

// Outside the checkout, remove these two directives, and get the module as docs/using/go.md describes.
replace example.org/synod.git/client/go => ../../client/go
