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
from headlines import ENTRIES
from publish import BEGIN, CHART, END, PAGE, README, check, publish
from records import PUBLISHED, RUNS, BenchError, Peer, Report, Row, load, save
from run import current_origin, run_benchmarks

# The file NAME.hook injects a fault into the benchmark NAME.
MOCK = """#!/bin/sh
cd "$(dirname "$0")"
[ "$1" = --list ] && exec echo control a b c d
[ "$1" = --list-defaults ] && exec echo control a b c
[ "$2" = control ] && printf + >>calls || printf %s "$2" >>calls
[ -e "$2.hook" ] && . "./$2.hook"
cp "$2.json" "$4"
"""


def row(name: str) -> Row:
    is_rate = name.startswith("guest")
    return Row(name=name, unit="IOPS" if is_rate else "s", runs=9, rejected=3, ours=2, peer=Peer(name="x|y", median=8), ratio=0.25,
               interval=[0.22, 0.3], better="higher" if is_rate else "lower", verdict="behind" if is_rate else "ahead", goal="≤ 0.2",
               outcome="missed")


class BenchTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / CHART).parent.mkdir(parents=True)
        for name in (PAGE, README):
            self.write(name, f"before\n{BEGIN}old\n{END}after\n")
        self.write("mock", MOCK)
        (self.root / "mock").chmod(0o755)
        self.write_controls("level", "behind")
        required = [entry.name for entry in ENTRIES if entry.is_headline] + ["failover-witness-held-first-machine", "live-echo-gap-long"]
        for name, rows in {"a": required, "b": ["b"], "c": ["c"], "d": ["d"]}.items():
            self.write(f"{name}.json", json.dumps(Report(rows=list(map(row, rows)), notes=["QEMU <7>"], stealPercent=0)))
        subprocess.check_call(["git", "init", "-q"], cwd=self.root)
        self.commit()

    def write_controls(self, same: str, delayed: str) -> None:
        rows = [dict(row("control-same"), verdict=same), dict(row("control-delayed"), verdict=delayed)]
        self.write("control.json", json.dumps({"rows": rows, "notes": [], "stealPercent": 0}))

    def commit(self) -> None:
        git = "git -c user.name=Test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m test"
        subprocess.check_call(git.split(), cwd=self.root)

    def write(self, name: str, text: str) -> None:
        (self.root / name).write_text(text, "utf-8")

    def read(self, name: str) -> str:
        return (self.root / name).read_text("utf-8")

    def bench(self, only: str = "", skip: str = "") -> str:
        """Returns the names of the benchmarks that ran, with + for the controls."""
        self.write("calls", "")
        run_benchmarks(self.root, self.root / "mock", current_origin(self.root), list(only), list(skip), None)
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
            self.assertEqual(self.bench(), "+abc")
        self.commit()
        self.assertEqual(self.bench(), "+abc")
        others = set((self.root / RUNS).iterdir()) - {first}
        self.assertEqual(len(others), 2)
        for path in others:
            save(load(path) | {"b": load(first)["b"]}, path)
            self.assertRaisesRegex(BenchError, "different commits or hosts", publish, self.root, path)

    def test_failure_is_published_and_retried(self) -> None:
        self.write("b.hook", "exit 1")
        self.bench(skip="abc")
        self.assertRaisesRegex(BenchError, "failed: b", self.bench, only="ba")
        publish(self.root, None)
        self.assertRegex(self.read(PAGE), r"failed: `b`\.\s+.*not run: `c`\.")
        self.write("b.hook", "")
        self.assertEqual(self.bench(), "bc")
        publish(self.root, None)
        self.assertIn("only the last result counts: `b`.", self.read(PAGE))

    def test_other_benchmarks_run_only_by_name(self) -> None:
        self.assertEqual([self.bench(), self.bench(only="d"), self.bench()], ["+abc", "d", ""])
        publish(self.root, None)
        self.assertIn("| `d` |", self.read(PAGE))

    def test_absent_or_wrong_controls_are_refused_and_retried(self) -> None:
        self.bench(only="abc")
        self.assertRaisesRegex(BenchError, "lacks the control", publish, self.root, None)
        for same, delayed in [("noisy", "behind"), ("behind", "behind"), ("level", "level"), ("level", "noisy")]:
            self.write_controls(same, delayed)
            self.assertRaisesRegex(BenchError, "failed: control", self.bench)
            self.assertRaisesRegex(BenchError, "but must be", publish, self.root, None)
        self.write_controls("level", "behind")
        self.assertEqual(self.bench(), "+")
        publish(self.root, None)
        self.assertRegex(self.read(PAGE), "itself is level, .* it is behind, ")

    def test_uncommitted_changes_are_refused(self) -> None:
        self.write("control.hook", "touch Package.swift")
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
        page = self.read(PAGE)
        self.assertIn(r"idle 512 MiB VM | 2 s | 8 s (x\|y) | 0.25 (0.22–0.30) | ahead | ≤ 0.2: **missed** | 9 (+3 rejected) |", page)
        self.assertIn("| Guest network, send | not measured |", page)
        self.assertEqual([page.count("200 ms or more"), page.count("less than 200 ms")], [1, 0])
        self.assertRegex(self.read(README), r"(?s)^before\n.* 8 s [^\n]* ahead .* 8 IOPS [^\n]* behind .*\nafter\n$")
        bars = ElementTree.fromstring(self.read(CHART)).findall("{*}rect[@x]")
        expected = [entry.name.startswith("guest") for entry in ENTRIES if entry.is_headline]
        self.assertEqual([int(bar.attrib["x"]) < AXIS for bar in bars], expected)
        self.assertEqual(len({bar.attrib["width"] for bar in bars}), 1)

    def test_noisy_row_is_published_without_an_interval(self) -> None:
        report = json.loads(self.read("a.json"))
        report["rows"][0].update(verdict="noisy", outcome="undecided")
        del report["rows"][0]["interval"]
        self.write("a.json", json.dumps(report))
        self.bench()
        publish(self.root, None)
        self.assertIn("| 0.25 | noisy | ≤ 0.2: undecided |", self.read(PAGE))
        self.assertIn("| 0.25 | noisy |", self.read(README))
        self.assertIn(">noisy<", self.read(CHART))

    def test_check_finds_each_outdated_file(self) -> None:
        self.bench()
        for name in (PAGE, README, CHART, PUBLISHED):
            publish(self.root, None)
            check(self.root)
            self.write(name, self.read(name).replace(" 2", " 7"))
            self.assertRaisesRegex(BenchError, "out of date", check, self.root)
        for name in (CHART, PUBLISHED):
            (self.root / name).unlink()
            self.assertRaisesRegex(BenchError, "out of date", check, self.root)
