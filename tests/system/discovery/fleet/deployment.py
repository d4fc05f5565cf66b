"""Actions that change both the real hosts and the facts of the model."""
import itertools
import subprocess
from typing import Optional

from model import Instance, Machine, Service
from programs import CLI, DETECTION_S, HEARTBEAT_S, MEMBERS, PROGRAMS, Boot, Program, by_id
from waiting import wait_until
from web import Client


def administer(*arguments: str) -> None:
    """Run `synod` as the administrator. Retry during an election."""
    errors = []

    def attempt() -> bool:
        done = subprocess.run([CLI, "-q", *arguments], capture_output=True, text=True, check=False)
        errors.append(done.stderr)
        return done.returncode == 0
    wait_until(attempt, lambda: f"synod {' '.join(arguments)}: {errors[-1]}", 60)


class Deployment:
    def __init__(self, proxy_sources: str = ".") -> None:
        self.proxy_sources = proxy_sources
        self.services: dict[str, Service] = {}
        self.boots: dict[str, Boot] = {}  # the last one of each address
        self.programs: dict[Instance, Program] = {}
        self._names: dict[Machine, str] = {}
        self._numbers = itertools.count(1)

    def instances_on(self, machine: Machine) -> list[Instance]:
        return [instance for instance in self.programs if instance.machine is machine]

    def add_machine(self, address: str, predecessor: Optional[Machine] = None) -> Machine:
        machine = Machine(address, predecessor=predecessor)
        self._names[machine] = f"machine{next(self._numbers)}"
        if predecessor:
            predecessor.successor = machine
        self.boot(machine)
        return machine

    def boot(self, machine: Machine) -> None:
        """Reset MACHINE, or turn it on. No program is started."""
        for instance in self.instances_on(machine):
            self.crash(instance)
        self._close(machine.address)
        machine.is_on, machine.is_cut = True, False
        self.boots[machine.address] = Boot(machine, self._names[machine], self.proxy_sources)

    def _close(self, address: str) -> None:
        if boot := self.boots.pop(address, None):
            for program in self.programs.values():
                if program.host is boot:
                    program.join()
            boot.close()

    def close(self) -> None:
        for instance in self.programs:
            self.crash(instance)
        for address in list(self.boots):
            self._close(address)

    def cut(self, machine: Machine) -> None:
        machine.is_cut = True
        self.boots[machine.address].cut()

    def heal(self, machine: Machine) -> None:
        self.boots[machine.address].restore()
        machine.is_cut = False

    def power_off(self, machine: Machine) -> None:
        self.cut(machine)
        machine.is_on = False
        self.boots[machine.address].proxy.kill()
        for instance in self.instances_on(machine):
            self.crash(instance)

    def drain_host(self, machine: Machine, is_drained: bool) -> None:
        administer("host", "drain" if is_drained else "undrain", machine.address)
        machine.is_drained = is_drained

    def set_maintenance(self, machine: Machine, is_drained: bool) -> None:
        """The same through Consul's API, from the host itself."""
        self.boots[machine.address].consul.send("PUT", f"/v1/agent/maintenance?enable={str(is_drained).lower()}")
        machine.is_drained = is_drained

    def start(self, service: str, kind: str, machine: Machine, port: int = 0, detection_s: int = 0) -> Instance:
        number = next(self._numbers)
        instance = Instance(f"{kind}-{number}", kind, service, machine, port or 8000 + number,
                            detection_s or (HEARTBEAT_S if kind == "consul" else DETECTION_S))
        self.services.setdefault(service, Service(service)).instances.append(instance)
        self.restart(instance)
        return instance

    def restart(self, instance: Instance) -> None:
        instance.is_running = True
        self.programs[instance] = PROGRAMS[instance.kind](instance, self.boots[instance.machine.address])
        for service in self.services.values():
            service.on_registration(instance.endpoint)

    def crash(self, instance: Instance) -> None:
        instance.is_running = False
        self.programs[instance].crash()

    def deregister(self, instance: Instance) -> None:
        program = self.programs.pop(instance)
        program.deregister()
        program.join()
        self.services[instance.service].instances.remove(instance)

    def write_again(self, instance: Instance) -> None:
        self.programs[instance].write_again()

    def drain(self, instance: Instance, is_drained: bool) -> None:
        def find() -> Optional[dict]:
            listing = Client(MEMBERS[-1].http, "admin").ok("GET", f"/v1/services/{instance.service}?all")
            return by_id(listing["instances"]).get(instance.id)
        record = wait_until(find, f"{instance.id} is registered")
        administer("service", "drain" if is_drained else "undrain", instance.service, record["id"])
        instance.is_drained = is_drained
