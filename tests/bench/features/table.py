"""Print the Markdown table of tests/bench/features.sh.  Each line of the input is a row from harness.py."""
import json
import sys

PARTS = "requests", "bytes", "client", "member"
NOISE_US = 20
GROWTH_MARGIN = 2
SIBLING_FACTOR = 5


def show(number):
    return f"{number:,.0f}" if number >= 10 else f"{round(number, 2):.2g}"


def growth(row):
    """Return the largest growth of a part from the usual size to ten times that, and the name of the part."""
    noise_us = NOISE_US + cpu_us(row) / 20  # the member's own work adds to long jobs
    noises = 1 + noise_us / 1000, 200, noise_us, noise_us
    return max(((large - noise) / max(usual, noise), name)
               for name, noise, usual, large in zip(PARTS, noises, *row["costs"][1:]))


def cpu_us(row):
    return sum(row["costs"][-1][2:])


def gaps(row, rows):
    factor, part = growth(row)
    if factor > GROWTH_MARGIN * row["growth"]:
        yield f"**growth** ({part})"
    best = min((other for other in rows if (other["job"], other["sizes"]) == (row["job"], row["sizes"])), key=cpu_us)
    if cpu_us(row) > SIBLING_FACTOR * max(cpu_us(best), NOISE_US):
        yield f"**{show(cpu_us(row) / cpu_us(best))} times {best['through']}**"


def print_row(*cells):
    print("| " + " | ".join(cells) + " |")


def main():
    rows = [json.loads(line) for line in sys.stdin]
    if not rows:
        sys.exit("no row was measured; check BENCH_AREAS and BENCH_ROWS")
    measured = [row for row in rows if "costs" in row]
    print_row("Job", "Interface", "Sizes", "Requests", "Bytes", "Client, µs", "Member, µs", "Growth", "Allowed", "Gap")
    print("|---|---|---|" + "--:|" * 6 + "---|")
    for row in rows:
        title = row["job"], row["through"], " / ".join(map(show, row["sizes"])) + " " + row["unit"]
        if "costs" not in row:
            print_row(*title, *[""] * 6, "**failed**")
            continue
        parts = (" / ".join(map(show, part)) for part in zip(*row["costs"]))
        print_row(*title, *parts, f"{max(growth(row)[0], 1):.1f}", str(row["growth"]), "; ".join(gaps(row, measured)))


main()
