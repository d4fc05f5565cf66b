"""Builds the recipes of docs/using/spring.md into applications, and runs them.  Started by spring_recipes.sh."""
import os
import re
import subprocess
import sys
from pathlib import Path

from manual_page import Program
from zone_example import check_zones
from zone_failures import check_zone_failures

DIRECTORY, JARS, *JAVA = sys.argv[2:]
PAGE = Path("docs/using/spring.md").read_text()
IMPORTS = """io.grpc.* io.grpc.health.v1.* io.grpc.protobuf.services.* net.devh.boot.grpc.client.inject.*
    org.springframework.boot.* org.springframework.boot.autoconfigure.* org.springframework.cloud.client.loadbalancer.*
    org.springframework.context.annotation.* org.springframework.web.client.* synod.*"""
RETRIES = """@EnableAutoConfiguration
class Retries {
    @Bean @LoadBalanced RestClient.Builder services() { return RestClient.builder(); }
    public static void main(String[] arguments) {
        try {
            RestClient stock = SpringApplication.run(Retries.class, arguments)
                .getBean("services", RestClient.Builder.class).baseUrl("http://stock").build();
            for (;; Thread.sleep(20)) {
                %s
                System.out.println(items);
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }
}
"""
# Each server is replaced as in a deployment.  It knows only its own name, so that a response identifies it.
GRPC = """@EnableAutoConfiguration
class Calls {
    %s
    boolean reaches(String name) {
        try {
            return orders.check(HealthCheckRequest.newBuilder().setService(name).build()) != null;
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.NOT_FOUND) throw e;
            return false;
        }
    }
    public static void main(String[] arguments) throws Exception {
        try (var context = SpringApplication.run(Calls.class, arguments)) {
            Calls calls = context.getBean(Calls.class);
            Server old = null;
            Registration leaving = null;
            for (String name : new String[] {"a", "b", "c"}) {
                var health = new HealthStatusManager();
                health.setStatus(name, HealthCheckResponse.ServingStatus.SERVING);
                Server server = ServerBuilder.forPort(0).addService(health.getHealthService()).build().start();
                Registration next = context.getBean(SynodClient.class)
                    .register("orders", Instance.onPort(server.getPort()).withAddress("127.0.0.1"));
                if (leaving != null) leaving.drain();
                for (int inARow = 0; inARow < 20; Thread.sleep(20)) inARow = calls.reaches(name) ? inARow + 1 : 0;
                if (old != null) old.shutdownNow();
                old = server;
                leaving = next;
                System.out.println("reached " + name);
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }
}
"""
TEST = """package shop;
import static org.junit.jupiter.api.Assertions.*;
%s
@SpringBootApplication
class Shop {}
%s
"""
TEST_IMPORTS = """org.junit.jupiter.api.* org.junit.jupiter.api.extension.*
    org.springframework.beans.factory.annotation.* org.springframework.boot.autoconfigure.*
    org.springframework.boot.test.context.* org.springframework.test.annotation.* synod.* synod.junit.*"""


def blocks(section: str, language: str) -> tuple[str, ...]:
    text = PAGE.partition(f"\n### {section}\n")[2].partition("\n#")[0]
    return tuple(re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S))


def command(section: str) -> list[str]:
    properties = "".join(blocks(section, "properties")).split() + ["spring.application.name=shop"]
    properties += ["spring.main.web-application-type=none", "logging.level.root=warn"]
    main = "Calls" if section == "gRPC" else "Retries"
    return [*JAVA, "-cp", f"{JARS}:.", main, *(f"--{each}" for each in properties)]


def imports(names: str) -> str:
    return "".join(f"import {name};\n" for name in names.split())


def clean_environment() -> dict[str, str]:
    """The test starts a member of its own."""
    return {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}


def main() -> None:
    os.chdir(DIRECTORY)
    source = imports(IMPORTS) + RETRIES % blocks("Retries and zones", "java") + GRPC % blocks("gRPC", "java")
    Path("Recipes.java").write_text(source)
    Path("ShopTest.java").write_text(TEST % (imports(TEST_IMPORTS), *blocks("Testing", "java")))
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-parameters", "-cp", JARS, "-d", ".",
                    "Recipes.java", "ShopTest.java"], check=True)
    subprocess.run([*JAVA, f"-Djava.io.tmpdir={DIRECTORY}", "-cp", f"{JARS}:.",
                    "org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests",
                    "-c", "shop.ShopTest"], check=True, env=clean_environment())
    check_zones(Program(command), "Retries and zones")
    check_zone_failures(Program(command), "Retries and zones")
    subprocess.run(command("gRPC"), check=True)


main()
