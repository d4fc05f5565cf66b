package synod_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/synodtest"
)

func TestWatchAndResolverConvergeAfterARollback(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	own := synodtest.Start(t, "--data", data)
	must(own.Client(t).Put(ctx, "/value", []byte("kept")))
	own.Kill()
	is(t, exec.Command("cp", "-a", data, data+".copy").Run(), nil)
	is(t, own.Restart(ctx), nil)

	// These two clients learn revisions only from events.
	watch, resolver := must(own.Client(t).Watch(ctx, "/value")), must(own.Client(t).NewResolver(ctx, "api"))
	writer := own.Client(t)
	for range 100 {
		must(writer.Put(ctx, "/other", nil))
	}
	must(writer.Put(ctx, "/value", []byte("lost")))
	must(writer.Put(ctx, "/services/api/lost", []byte(`{"address":"127.0.0.9","port":80}`), synod.WithParents()))
	must(watch.Next(ctx))
	eventually(t, func() bool { return len(resolver.Instances()) == 1 })

	own.Kill()
	is(t, os.RemoveAll(data), nil)
	is(t, os.Rename(data+".copy", data), nil)
	is(t, own.Restart(ctx), nil)
	eventually(t, func() bool { return len(resolver.Instances()) == 0 })
	event := must(watch.Next(ctx))
	equal(t, event.Compacted && string(event.Nodes[0].Data) == "kept", true)
}
