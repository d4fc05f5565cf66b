module tour

go 1.19

require example.org/synod.git/client/go v0.0.0

require (
	github.com/klauspost/cpuid/v2 v2.0.9 // indirect
	github.com/tidwall/btree v1.7.0 // indirect
	github.com/zeebo/xxh3 v1.0.2 // indirect
)

// Outside the checkout, remove these two directives, and get the module as docs/using/go.md describes.
replace example.org/synod.git/client/go => ../../client/go
