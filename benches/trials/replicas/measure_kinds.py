#!/usr/bin/env python3
"""Measures the models of README.md on one core, and prints the tables of that page."""

import os
import re
import statistics
import subprocess
import tempfile

from measure import HERE, start, time_first_failure, wait

PROGRAM = str(HERE / "target/debug/kinds")
SEEDS = list(range(1, 101))


def run(arguments: list[str], seed: int, case_count: int) -> tuple[str, float]:
    """Returns the output and the CPU seconds of a test."""
    with tempfile.TemporaryDirectory() as folder:
        settings = {"PROPTEST_RNG_SEED": str(seed), "PROPTEST_CASES": str(case_count)}
        process = start([PROGRAM, *arguments], folder, settings, 60)
        assert process.stdout
        output = process.stdout.read()
        return output, wait(process)[1]


def describe_times(arguments: list[str], seeds: list[int]) -> str:
    times = [seconds for seed in seeds if (seconds := time_first_failure([PROGRAM, *arguments], seed)) is not None]
    milliseconds = [1_000 * seconds for seconds in times]
    return f"{len(times)} of {len(seeds)} | {statistics.median(milliseconds):.1f} | {max(milliseconds):.1f}"


def count_runs_per_second(arguments: list[str]) -> float:
    results = [run(arguments, seed, 512) for seed in SEEDS[:3]]
    counts = [int(re.findall(r"with ([\d,]+) runs", output)[0].replace(",", "")) for output, _ in results]
    return sum(counts) / sum(seconds for _, seconds in results)


def main() -> None:
    subprocess.check_call(["cargo", "build", "--quiet", "--package", "kinds"], cwd=HERE)
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])

    print("| riak's set | seeds that fail | median CPU ms | slowest |")
    for arguments in [["broken", "riak"], ["proptest"]]:
        print(f"| {arguments[0]} | {describe_times(arguments, SEEDS)} |", flush=True)

    print("\n| type | runs a second: ready-made | own edits |")
    for name in ["set", "map", "text"]:
        rates = [count_runs_per_second([test, name]) for test in ["ready-made", "own-edits"]]
        print(f"| {name} | {rates[0]:.0f} | {rates[1]:.0f} |", flush=True)

    print("\n| model | seeds that fail | median CPU ms | slowest | with the verdict, in 200 cases | repaired: pass |")
    for line in subprocess.check_output([PROGRAM, "list"], text=True).splitlines():
        name, verdict = line.split("\t")
        found = sum(verdict in run(["broken", name], seed, 200)[0] for seed in SEEDS[:10])
        passed = sum("passed 16 cases" in run(["repaired", name], seed, 16)[0] for seed in SEEDS)
        print(f"| {name} | {describe_times(['broken', name], SEEDS[:10])} | {found} | {passed} |", flush=True)


if __name__ == "__main__":
    main()
