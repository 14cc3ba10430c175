"""Tests of run.py and publish.py, in a temporary repository with a mock apus-bench."""
import json
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch
from xml.etree import ElementTree

from chart import AXIS
from headlines import LABELS
from publish import BEGIN, CHART, END, PAGE, README, check, publish
from records import PUBLISHED, RUNS, BenchError, Peer, Report, Row, Spread, load, save
from run import current_origin, run_benchmarks

# The file NAME.hook injects a fault into the benchmark NAME.
MOCK = """#!/bin/sh
cd "$(dirname "$0")"
[ "$1" = --list ] && exec echo a b c
printf %s "$2" >>calls
[ -e "$2.hook" ] && . "./$2.hook"
cp "$2.json" "$6"
"""


def row(name: str) -> Row:
    return Row(name=name, unit="IOPS" if name.startswith("guest") else "s", runs=5,
               ours=Spread(min=1, lowerQuartile=2, median=2, upperQuartile=2, max=3),
               peer=Peer(name="x|y", min=8, lowerQuartile=8, median=8, upperQuartile=8, max=8), ratio=0.25, goal="ratio <= 0.2", met=False)


class BenchTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / CHART).parent.mkdir(parents=True)
        for name in (PAGE, README):
            self.write(name, f"before\n{BEGIN}old\n{END}after\n")
        self.write("mock", MOCK)
        (self.root / "mock").chmod(0o755)
        required = [*LABELS, "live-idle-512M-lost", "failover-witness-held-first-machine", "failover-witness-taken-first-machine"]
        for name, rows in {"a": required, "b": ["b"], "c": ["c"]}.items():
            report = Report(rows=list(map(row, rows)), notes=["QEMU <7>"], stealPercent=30 if name == "a" else 0)
            self.write(f"{name}.json", json.dumps(report))
        subprocess.check_call(["git", "init", "-q"], cwd=self.root)
        self.commit()

    def commit(self) -> None:
        git = "git -c user.name=Test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m test"
        subprocess.check_call(git.split(), cwd=self.root)

    def write(self, name: str, text: str) -> None:
        (self.root / name).write_text(text, "utf-8")

    def read(self, name: str) -> str:
        return (self.root / name).read_text("utf-8")

    def bench(self, only: str = "", skip: str = "") -> str:
        """Returns the names of the benchmarks that ran."""
        self.write("calls", "")
        run_benchmarks(self.root, self.root / "mock", current_origin(self.root), list(only), list(skip), 5)
        return self.read("calls")

    def test_interrupted_run_continues(self) -> None:
        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, signal.default_int_handler))
        self.write("b.hook", "sleep 0.1; kill $PPID; exec sleep 10")
        self.assertRaises(KeyboardInterrupt, self.bench)
        self.write("b.hook", "")
        self.assertEqual([self.bench(), self.bench(), self.bench(only="b")], ["bc", "", "b"])

    def test_other_commit_or_host_starts_a_run_that_cannot_be_mixed(self) -> None:
        self.bench()
        [first] = (self.root / RUNS).iterdir()
        with patch("platform.node", return_value="another-host"):
            self.assertEqual(self.bench(), "abc")
        self.commit()
        self.assertEqual(self.bench(), "abc")
        others = set((self.root / RUNS).iterdir()) - {first}
        self.assertEqual(len(others), 2)
        for path in others:
            save(load(path) | {"b": load(first)["b"]}, path)
            self.assertRaisesRegex(BenchError, "different commits or hosts", publish, self.root, path)

    def test_failure_is_published_and_retried(self) -> None:
        self.write("b.hook", "exit 1")
        self.assertRaisesRegex(BenchError, "failed: b", self.bench, only="ba")
        publish(self.root, None)
        self.assertRegex(self.read(PAGE), r"failed: `b`\.\s+.*not run: `c`\.\s+Steal.*: `a`\.")
        self.write("b.hook", "")
        self.assertEqual(self.bench(), "bc")

    def test_uncommitted_changes_are_refused(self) -> None:
        self.write("a.hook", "touch Package.swift")
        self.assertRaisesRegex(BenchError, "checkout changed", self.bench)
        self.bench()
        self.assertRaisesRegex(BenchError, "uncommitted", publish, self.root, None)

    def test_bad_input_publishes_nothing(self) -> None:
        self.assertRaisesRegex(BenchError, "no benchmark", self.bench, only="x")
        self.assertRaisesRegex(BenchError, "no run", publish, self.root, None)
        self.bench(skip="a")
        self.assertRaisesRegex(BenchError, "lacks the row", publish, self.root, None)
        for text in ("", "[]", "{}", '{"a": 1}', self.read("a.json")):
            self.write("bad", text)
            self.assertRaises(BenchError, publish, self.root, self.root / "bad")
        self.bench()
        self.write(README, END + BEGIN)
        self.assertRaisesRegex(BenchError, "must contain", publish, self.root, None)
        self.assertEqual([name for name in (PUBLISHED, CHART) if (self.root / name).exists()], [])

    def test_output_shows_wins_and_losses(self) -> None:
        self.bench()
        publish(self.root, None)
        self.assertIn(r"| `b` | 5 | 2 s (1–3) | x\|y: 8 s | 0.25 | ratio ≤ 0.2 | **no** |", self.read(PAGE))
        self.assertRegex(self.read(README), r"(?s)^before\n.* 8 s \| 4.0× better.* 8 IOPS \| 4.0× worse.*\nafter\n$")
        bars = ElementTree.fromstring(self.read(CHART)).findall("{*}rect[@x]")
        self.assertEqual([int(bar.attrib["x"]) < AXIS for bar in bars], [name.startswith("guest") for name in LABELS])
        self.assertEqual(len({bar.attrib["width"] for bar in bars}), 1)

    def test_overlapping_ranges_are_marked(self) -> None:
        report = json.loads(self.read("a.json"))
        report["rows"][0]["ours"].update(upperQuartile=9, max=9)
        report["rows"][1]["ours"] = Spread(min=1, lowerQuartile=9, median=16, upperQuartile=18, max=20)
        self.write("a.json", json.dumps(report))
        self.bench()
        publish(self.root, None)
        self.assertEqual(self.read(README).count("† |"), 1)
        self.assertIn("idle 512 MiB VM | 2 s | 8 s | 4.0× better † |", self.read(README))
        self.assertIn(">4.0× better †<", self.read(CHART))

    def test_check_finds_each_outdated_file(self) -> None:
        self.bench()
        for name in (PAGE, README, CHART, PUBLISHED):
            publish(self.root, None)
            check(self.root)
            self.write(name, self.read(name).replace(" 2", " 7"))
            self.assertRaisesRegex(BenchError, "out of date", check, self.root)
        for name in (PUBLISHED, CHART):
            (self.root / name).unlink()
            self.assertRaises(FileNotFoundError, check, self.root)
