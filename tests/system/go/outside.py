"""Builds the blocks of docs/using/go.md into one program and runs each.  Started by outside.sh."""
import os
import re
import subprocess
import sys
from pathlib import Path

from manual_page import BODIES, Page, Program, start_web_server, synod
from shutdown_example import check_shutdown
from zone_example import check_zones
from zone_failures import FAULTS, FREEZE_IN_BODY, check_zone_failures

MODULE, PROJECT = sys.argv[2:]
SECTIONS = [*BODIES, "gRPC", "Zones and retries with gRPC", "Metrics", "Shutdown", "Status changes"]
RUN = """package main
import ("bytes"; "context"; "errors"; "fmt"; "io"; "log"; "net"; "net/http"; "os"; "os/signal"; "syscall"; "time")
import (synod "%(module)s"; "%(module)s/synodgrpc")
import ("google.golang.org/grpc"; "google.golang.org/grpc/credentials/insecure"; "google.golang.org/grpc/health")
import ("google.golang.org/grpc/keepalive")
import healthpb "google.golang.org/grpc/health/grpc_health_v1"
import ("github.com/prometheus/client_golang/prometheus"; "github.com/prometheus/client_golang/prometheus/promauto")
func serveMetrics() error { return prometheus.WriteToTextfile("metrics", prometheus.DefaultGatherer) }
func showItems(get func(string) ([]byte, error)) error {
    for ; ; time.Sleep(20 * time.Millisecond) {
        body, err := get("http://stock/items")
        if err != nil { return err }
        fmt.Println(string(body))
    }
}
func serveOrders(zone string) error {
    listener, err := net.Listen("tcp", "127.0.0.1:0")
    if err != nil { return err }
    fmt.Println(listener.Addr().(*net.TCPAddr).Port)
    return grpc.NewServer(%(server_option)s, grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
        if err := stream.RecvMsg(&healthpb.HealthCheckRequest{}); err != nil { return err }
        return stream.SendMsg(&healthpb.HealthCheckRequest{Service: zone})
    })).Serve(listener)
}
func showOrders(ctx context.Context, conn *grpc.ClientConn) error {
    for ; ; time.Sleep(20 * time.Millisecond) {
        var zone healthpb.HealthCheckRequest
        limited, cancel := context.WithTimeout(ctx, time.Minute)
        err := conn.Invoke(limited, "/shop.Orders/Get", &healthpb.HealthCheckRequest{}, &zone)
        if cancel(); err != nil { return err }
        fmt.Println(zone.Service)
    }
}
func callOrders(ctx context.Context, conn *grpc.ClientConn) error {
    if os.Getenv("SECTION") != "gRPC" { return showOrders(ctx, conn) }
    listener, err := net.Listen("tcp", "127.0.0.1:9090")
    if err != nil { return err }
    server := grpc.NewServer()
    healthpb.RegisterHealthServer(server, health.NewServer())
    go server.Serve(listener)
    response, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{})
    log.Print(response.GetStatus())
    return err
}
var handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
    io.Copy(io.Discard, r.Body)
    io.WriteString(w, "finished")
})
func handle(response *http.Response, err error) error {
    if err == nil { log.Print(response.Status) }
    return err
}
func run(ctx context.Context, client *synod.Client) error {
    if len(os.Args) > 1 && os.Args[1] == "orders" { return serveOrders(os.Args[2]) }
    switch os.Getenv("SECTION") {\n%(cases)s}
    panic("no such section")
}
"""


def build(page: Page) -> None:
    blocks = page.blocks
    Path("main.go").write_text(blocks["Connecting"])
    cases = "".join(f'case "{name}":\n{blocks[name]}' for name in SECTIONS)
    server_option = re.search(r"`(grpc.KeepaliveEnforcementPolicy[^`]*)`", page.text)[1]
    Path("run.go").write_text(RUN % {"module": MODULE, "cases": cases, "server_option": server_option})
    Path("run_test.go").write_text(
        f'package main\nimport ("context"; "testing"; "{MODULE}/synodtest")\n{blocks["Testing"]}')
    script = f"{''.join(page.others['sh'])}go build\nSECTION=Locks go test -vet=off"
    subprocess.run(["bash", "-ec", script], check=True)


def main() -> None:
    page = Page("docs/using/go.md", "go", SECTIONS, ["sh"])
    os.chdir(PROJECT)
    build(page)
    program = Program(lambda _: ["./program"])
    check_shutdown(program)  # it needs the port
    start_web_server()
    with program.running("Status changes") as listener:
        assert listener.stdout.readline().endswith(" connected <nil>\n")
    program.check_uses("[^\n]* 200 web/orders\n")
    synod("service", "add", "orders", "--address", "127.0.0.1", "--port", "9090")
    program.run("gRPC", "[^\n]* SERVING\n")
    synod("service", "remove", "orders", "127.0.0.1-9090")
    check_zone_failures(program, "Zones and retries with gRPC", "orders", ["./program", "orders"],
                        [fault for fault in FAULTS if fault != FREEZE_IN_BODY])
    program.check_cache("  false", " db1 true")
    check_zones(program, "Zones and retries")
    check_zone_failures(program, "Zones and retries")
    program.run("Metrics")
    assert {"mail_leading 0", "synod_locks_lost_total 0"} <= set(Path("metrics").read_text().splitlines())
    with program.running("Watches") as watch:
        assert "true [] []" in watch.stdout.readline()
        program.run("Nodes, transactions and leases")
        assert "/app/owner created" in watch.stdout.readline()


main()
