#!/usr/bin/env python3
"""Prints the CPU time that programs need for each find of a bug, for docs/measurements/hosts.md.

The programs take turns on one core. Each gets a bug and a seed as its arguments, and exits with 1 at a failure.
"""

import argparse
import os
import resource
import signal
import statistics
import subprocess

RAFT_BUGS = "early-ack,no-prev-term,short-log-wins,old-term-commit,forgotten-vote,always-truncate"

# What `--costs` asks a program to repeat, and how often.
COST_COUNTS = {"ping": 10_000, "echo": 50, "idle": 100}
COST_REPETITIONS = 3


def run(command: list[str], limit_seconds: int) -> tuple[int, float]:
    """Returns the exit code and the CPU seconds of a program, which is killed at the limit."""
    # A command such as `prlimit` would add its own start to the time, which matters for the shortest searches.
    child = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    resource.prlimit(child.pid, resource.RLIMIT_CPU, (limit_seconds, limit_seconds))
    _, status, usage = os.wait4(child.pid, 0)
    return os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime


def measure_costs(programs: list[str], limit_seconds: int) -> None:
    for mode, count in COST_COUNTS.items():
        for program in programs:
            micros = []
            for _ in range(COST_REPETITIONS):
                _, start_seconds = run([program, mode, "1"], limit_seconds)
                code, seconds = run([program, mode, str(1 + count)], limit_seconds)
                if code != 0:
                    raise SystemExit(f"{program} {mode} has ended with {code}")
                micros.append((seconds - start_seconds) / count * 1e6)
            print(f"{mode}\t{program}\t{statistics.median(micros):.1f} µs", flush=True)


def measure_bug(bug: str, programs: list[str], seeds: range, limit_seconds: int) -> None:
    find_counts = dict.fromkeys(programs, 0)
    total_seconds = dict.fromkeys(programs, 0.0)
    for seed in seeds:
        for program in programs:
            code, seconds = run([program, *bug.split(), str(seed)], limit_seconds)
            if code not in (1, -signal.SIGKILL):
                raise SystemExit(f"{program} {bug} {seed} has ended with {code}")
            find_counts[program] += code == 1
            total_seconds[program] += seconds

    for program, count in find_counts.items():
        seconds = total_seconds[program]
        cost = f"{seconds / count:.3f} s for each find" if count else f"no find in {seconds:.0f} s"
        print(f"{bug}\t{program}\t{count} of {len(seeds)}\t{cost}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--bugs", default=RAFT_BUGS, help="separated by commas; a space separates two arguments")
    parser.add_argument("--seeds", nargs=2, type=int, default=[1, 10], metavar=("FIRST", "LAST"))
    parser.add_argument("--limit", type=int, default=3, help="the CPU seconds of one search")
    parser.add_argument("--costs", action="store_true", help="measure a round trip and an idle second instead")
    arguments = parser.parse_args()

    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    if arguments.costs:
        measure_costs(arguments.programs, arguments.limit)
        return
    first, last = arguments.seeds
    for bug in arguments.bugs.split(","):
        measure_bug(bug, arguments.programs, range(first, last + 1), arguments.limit)


if __name__ == "__main__":
    main()
