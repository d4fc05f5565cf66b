module tour

go 1.19

require example.org/synod.git/client/go v0.0.0

// Outside the checkout, remove these two directives, and get the module as docs/using/go.md describes.
replace example.org/synod.git/client/go => ../../client/go
