#!/usr/bin/env python3
"""Measures the tests of README.md on one core, and prints the medians of their seeds.

Each seed runs twice: until its first failure, and then to its end, with shrinking.
"""

import argparse
import json
import os
import re
import resource
import signal
import statistics
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SEARCH_CPU_SECONDS = 5
UNLIMITED_CASES = "1000000000"
TESTS = ["replicas", "plain_proptest"]


def build(source: Path) -> str:
    """Returns the path of the executable of a file of tests."""
    command = ["cargo", "test", "--quiet", "--workspace", "--no-run", "--message-format=json-render-diagnostics"]
    lines = subprocess.check_output([*command, "--test", source.stem], cwd=HERE, text=True).splitlines()
    return next(path for line in lines if (path := json.loads(line).get("executable")))


def count_lines(source: Path, test: str) -> int:
    """Counts the lines that a test needs apart from the library's calls, without comments and imports."""
    text = source.read_text().split("// The library's calls.")[0]
    if test == "plain_proptest":
        text += (HERE / "by-title/src/plain.rs").read_text()
    others = [f"fn {other}()" for other in TESTS if other != test]
    paragraphs = [part for part in text.split("\n\n") if not any(other in part for other in others)]
    return sum(not re.match(r"\s*(//|use |$)", line) for line in "\n".join(paragraphs).splitlines())


def start(command: list[str], folder: str, settings: dict[str, str], cpu_seconds: int) -> subprocess.Popen[str]:
    environment = os.environ | {"RUST_BACKTRACE": "0"} | settings
    process = subprocess.Popen(
        command, cwd=folder, env=environment, text=True, errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    resource.prlimit(process.pid, resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds))
    return process


def wait(process: subprocess.Popen[str]) -> tuple[int, float]:
    """Returns the exit code, which is negative after a signal, and the CPU seconds."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, usage.ru_utime + usage.ru_stime


def time_first_failure(command: list[str], seed: int) -> float | None:
    """Returns the CPU seconds until a test fails or begins to shrink, unless it exceeds the limit."""
    settings = {"PROPTEST_RNG_SEED": str(seed), "PROPTEST_CASES": UNLIMITED_CASES, "PROPTEST_MAX_SHRINK_ITERS": "0"}
    with tempfile.TemporaryDirectory() as folder:
        process = start(command, folder, settings, SEARCH_CPU_SECONDS)
        assert process.stdout
        is_shrinking = any("is shrinking a failure" in line for line in process.stdout)
        if is_shrinking:
            os.kill(process.pid, signal.SIGKILL)
        code, seconds = wait(process)
    return seconds if is_shrinking or code not in (0, -signal.SIGKILL) else None


def run_to_end(command: list[str], test: str, seed: int, report: Path) -> dict[str, float]:
    """Writes the report, and returns the CPU seconds and the size of the shortest counterexample."""
    settings = {"PROPTEST_RNG_SEED": str(seed)}
    if test == "plain_proptest":
        settings |= {"PROPTEST_CASES": UNLIMITED_CASES, "PROPTEST_MAX_SHRINK_ITERS": "100000"}
    with tempfile.TemporaryDirectory() as folder:
        process = start(command, folder, settings, 60)
        assert process.stdout
        output = process.stdout.read()
        _, seconds = wait(process)
        files = [json.loads(path.read_text()) for path in Path(folder).glob("replica-failures/*/*.json")]
    report.write_text(output)

    runs = [[next(iter(step["does"])) for step in file["steps"] if step["does"] != "read"] for file in files]
    if "minimal failing input" in output:
        runs = [re.findall(r"^    (edit|deliver|pull|reload) \{", output.lower(), re.MULTILINE)]
    if not runs:
        return {}
    shortest = min(runs, key=len)
    return {"end": seconds, "edits": shortest.count("edit"), "steps": len(shortest)}


def measure(source: Path, executable: str, test: str, seed_count: int, reports: Path) -> None:
    command = [executable, "--exact", test, "--nocapture"]
    results = []
    for seed in range(1, seed_count + 1):
        seconds = time_first_failure(command, seed)
        if seconds is not None:
            report = reports / f"{source.stem}.{test}.{seed}.txt"
            results.append({"seed": seed, "first": seconds} | run_to_end(command, test, seed, report))
    (reports / f"{source.stem}.{test}.json").write_text(json.dumps(results))

    cells = [source.stem, test, f"{len(results)} of {seed_count}"]
    for key in ["first", "end", "edits", "steps"]:
        values = [result[key] for result in results if key in result]
        cells.append(f"{statistics.median(values):.3g}" if values else "")
    print("|", " | ".join([*cells, str(count_lines(source, test))]), "|", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sources", nargs="+", type=Path, help="files such as by-title/tests/yrs_move.rs")
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--reports", type=Path, default=HERE / "target/reports", help="a folder for the reports")
    arguments = parser.parse_args()
    arguments.reports.mkdir(parents=True, exist_ok=True)
    executables = {source: build(source) for source in arguments.sources}
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])

    print("| bug | test | seeds that fail | CPU s to a failure | to the end | edits | steps | lines |")
    print("|---" * 8 + "|")
    for source, executable in executables.items():
        for test in TESTS:
            if f"fn {test}()" in source.read_text():
                measure(source, executable, test, arguments.seeds, arguments.reports)


if __name__ == "__main__":
    main()
