module example.org/synod.git/client/go

go 1.19
