"""Checks the sequences against the manual, and tests the tools, without a lab."""

import contextlib
import io
import os
import re
import tempfile
import tomllib
import unittest
from pathlib import Path

import manual_commands
import replay
import sequence_file

NAMES = sorted(path.stem for path in sequence_file.DIRECTORY.glob("*.txt"))
SEQUENCES = [sequence for name in NAMES for sequence in sequence_file.read(name)]


class DataTests(unittest.TestCase):
    def test_commands_are_verbatim(self) -> None:
        known = {line.text for line in manual_commands.read()}
        for command in (command for sequence in SEQUENCES for command in sequence.commands if command.is_from_manual):
            # Scripts add these options to the lines of the manual.
            text = re.sub(r" --accept-loss \S+", "", command.text)
            forms = {command.text, text, text.removesuffix(" --json"), text.removesuffix(" --json").removesuffix(" --yes")}
            with self.subTest(command.place):
                self.assertTrue(forms & known, f"No page of the manual has the line: {command.text}")

    def test_each_file_has_a_step(self) -> None:
        steps = tomllib.loads((replay.ROOT / "Tests/steps.toml").read_text())
        self.assertEqual(sorted(steps["manual/{}"]["each"]), NAMES)


class CommandLineTests(unittest.TestCase):
    def test_lines_are_found_without_prompts_and_comments(self) -> None:
        page = "\n".join([
            "Run `apus vm list` or `yes \\| apus vm delete web`, but not `apusd --check`.",
            "    n1# apus vm stop web     shut it down",
            "    apus vm set web \\",
            "        vcpus=2   # comment",
            "    apus vm show <name> [options]",
            '    apus = { source = "apus.internal/apus/apus" }',
            "    rclone serve --user apus --pass secret",
            "```console", "lab# apus lab up", "Start it with: apus vm start web", "```"])
        self.assertEqual(
            [(line.text, line.is_inline) for line in manual_commands.command_lines(page)],
            [("apus vm list", True), ("yes | apus vm delete web", True), ("apus vm stop web", False), ("apus vm set web vcpus=2", False),
             ("apus lab up", False)])

    def test_shell_syntax_and_synopses_become_arguments(self) -> None:
        for line, expected in {
            "apus events --note 'a b' | head -2": [["events", "--note", "a b"]],
            "apus validate --token $(ssh n2 apus node token)": [["validate", "--token", "value"], ["node", "token"]],
            "apus vm create - < web.yaml && apus vm start web": [["vm", "create", "-"], ["vm", "start", "web"]],
            "apus vm stop web [--force]": [["vm", "stop", "web"], ["vm", "stop", "web", "--force"]],
            "apus completion bash|zsh": [["completion", "bash"], ["completion", "zsh"]],
        }.items():
            self.assertEqual(manual_commands.calls(line), expected)


class ReplayTests(unittest.TestCase):
    def play(self, *lines: str) -> list[str]:
        """Runs a sequence in the host's shell, and returns the numbers of the lines that fail."""
        with tempfile.TemporaryDirectory() as work, contextlib.redirect_stdout(io.StringIO()):
            failures = replay.Lab("none", Path(os.devnull), Path(work)).play(sequence_file.parse("\n".join(lines), "test")[0])
        return [failure.split(":")[1] for failure in failures]

    def test_met_expectations_pass(self) -> None:
        self.assertEqual(self.play(
            "let WORD = $SAVED", "lab$ cat", "    input 7", "    save SAVED",
            "lab# echo WORD WORDS; exit 3", "    exit 3", "    prints $SAVED WORDS",
            "lab$ echo [7]", "    json .[0] == ($ENV.SAVED | tonumber)"), [])

    def test_each_kind_of_difference_fails(self) -> None:
        for expectation in ["exit 1", "prints 2", "prints", "json . == 2", "json .", "json empty", "json .missing"]:
            self.assertEqual(self.play("lab$ echo 1", f"    {expectation}"), ["1"], expectation)
        self.assertEqual(self.play("lab$ true", "    save NOTHING"), ["1"])

    def test_only_a_wrong_exit_code_ends_a_sequence(self) -> None:
        self.assertEqual(self.play("lab$ echo 1", "    prints 2", "lab$ false | cat; true", "lab$ false"), ["1", "3"])

    def test_invalid_lines_are_rejected(self) -> None:
        for text in ["    exit 1", "apus vm list", "n1$ true\n    print 1", "n1$ true\n    json", "n1# true\n    within 5"]:
            with self.assertRaises(sequence_file.FormatError, msg=text):
                sequence_file.parse(text, "test")

    def test_a_replacement_ends_with_its_sequence(self) -> None:
        _, first, second = sequence_file.parse("let A = 1\n== First\nlet B = 2\nn1# x\n== Second\nn1# x", "test")
        self.assertEqual([first.commands[0].replacements, second.commands[0].replacements], [{"A": "1", "B": "2"}, {"A": "1"}])
