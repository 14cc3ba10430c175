"""Seeded property tests of the conversions and merge rules. They need neither a lab nor OpenTofu."""

import threading
import unittest
from random import Random
from typing import Any
from unittest import mock

from apus_provider import reconcile, sources
from apus_provider.client import ApusError
from apus_provider.command import Command
from apus_provider.run import Run
from apus_provider.schema import UNKNOWN, Attribute, Values, from_yaml, has_unknown, to_document, to_yaml
from apus_provider.vm import VM

DISK = (Attribute("name", "string", ""), Attribute("size", "string", ""))
SETTINGS = (
    Attribute("userData", "string", ""), Attribute("vcpus", "number", ""), Attribute("vnc", "bool", ""),
    Attribute("tags", "string", "", collection="list"), Attribute("disks", "object", "", collection="list", children=DISK))
FRAGMENTS = [
    "a", " ", "\n", "\r", "\t", "\0", "\x85", "\u2028", "🚀", '"', "'", "\\", ": ", " #", ",", "{", "]", "*x", "&x", "\n---\n", "null"]
SEEDS = range(300)


def random_values(random: Random) -> Values:
    def text() -> str:
        return "".join(random.choices(FRAGMENTS, k=random.randint(1, 6)))

    return {
        "user_data": text(), "vcpus": random.randint(0, 3), "vnc": random.random() < 0.5,
        "tags": [text() for _ in range(random.randint(0, 2))],
        "disks": [{"name": name, "size": text()} for name in random.sample("abc", random.randint(0, 3))]}


def respelled(value: Any) -> Any:
    """Stands for the user's spelling of the values that a node has normalized."""
    if isinstance(value, dict):
        return {name: item if name == "name" else respelled(item) for name, item in value.items()}
    if isinstance(value, list):
        return [respelled(item) for item in value]
    return value.upper() if isinstance(value, str) else value


class Conversions(unittest.TestCase):
    def test_text_stays_text(self) -> None:
        for seed in SEEDS:
            values = random_values(Random(seed))
            self.assertEqual(from_yaml(SETTINGS, to_yaml(to_document(SETTINGS, values))), values, f"seed {seed}")

    def test_exported_forms(self) -> None:
        values = from_yaml(SETTINGS, "tags: a,b\nuserData:\n  x:\n    - 'y'  # kept\n    - 2\n# dropped\nvcpus: none\n")
        self.assertEqual(values, {"user_data": "x:\n  - 'y'  # kept\n  - 2\n", "vcpus": None, "vnc": None, "tags": ["a", "b"], "disks": []})


class Sources(unittest.TestCase):
    IMAGE = Attribute("image", "yaml", "")

    def has_changed(self, recorded: str | None, configured: object) -> bool:
        state = {"name": "web", "image": recorded, "disks": [{"name": "root"}, {"name": "data"}]}
        return sources.has_changed(self.IMAGE, configured, state, lambda name: {"Debian 12": "debian-12"}.get(name, name))

    def test_only_another_image_replaces_a_vm(self) -> None:
        groups = [
            ["debian", "Debian", " debian\n", '{"root":"debian"}', "{ root: debian }", "root: debian\n"],
            ['{"data":"debian"}'],
            ['{"data":"blank","root":"debian"}', '{"root": "debian", "data": "blank"}', "root: debian\ndata: blank"],
            ["/srv/a.img", "/srv//a.img", "/srv/./a.img"],
            ["Debian 12", "debian-12"],
            ["ubuntu"]]
        for group in groups:
            for other in groups:
                for recorded, configured in ((a, b) for a in group for b in other):
                    self.assertEqual(self.has_changed(recorded, configured), group is not other, (recorded, configured))

    def test_a_missing_source_replaces_nothing(self) -> None:
        self.assertFalse(self.has_changed("debian", None) or self.has_changed("debian", "") or self.has_changed("", "debian"))
        self.assertTrue(self.has_changed(None, "debian"))
        self.assertRaisesRegex(ApusError, "not known", self.has_changed, "debian", UNKNOWN)


class Merging(unittest.TestCase):
    def test_only_real_changes_appear(self) -> None:
        for seed in SEEDS:
            random = Random(seed)
            old, other = random_values(random), random_values(random)
            new = {name: random.choice([old, other])[name] for name in old}
            state = respelled(old)
            for result in (reconcile.refreshed(state, old, new), reconcile.planned(new, state, old, new)):
                self.assertEqual(respelled(result), respelled(new), f"seed {seed}")
                for name in (name for name in old if old[name] == new[name]):
                    self.assertEqual(result[name], state[name], f"seed {seed}")

    def test_unknown_values_stay_unknown(self) -> None:
        for seed in SEEDS:
            random = Random(seed)
            state = random_values(random)
            config = {name: random.choice([value, UNKNOWN]) for name, value in state.items()}
            self.assertEqual(reconcile.planned(config, state, state, state), config, f"seed {seed}")
            self.assertEqual(reconcile.assuming_unchanged(config, state), state, f"seed {seed}")
            self.assertFalse(has_unknown(reconcile.resolved(config)), f"seed {seed}")

    def test_both_plans_choose_the_same_spelling(self) -> None:
        """The first plan has no preview, and the one during the apply has."""
        for seed in SEEDS:
            random = Random(seed)
            old, other = random_values(random), random_values(random)
            resized = [{**disk, "size": random.choice([disk["size"], "new"])} for disk in old["disks"]]
            new = {**{name: random.choice([old, other])[name] for name in old}, "disks": [*resized, {"name": "d", "size": "late"}]}
            config = respelled(new)
            partial = {**config, "disks": [*config["disks"][:-1], {"name": "d", "size": UNKNOWN}]}
            first = reconcile.undecided(partial, old, lambda values: bool(respelled(values) == respelled(old)))
            self.assertIs(first["disks"][-1]["size"], UNKNOWN)
            first["disks"][-1] = config["disks"][-1]
            self.assertEqual(first, reconcile.planned(config, old, old, new), f"seed {seed}")


class Creation(unittest.TestCase):
    def test_a_foreign_vm_is_not_adopted(self) -> None:
        cluster = mock.Mock()
        cluster.marker.return_value.exists.return_value = False
        cluster.run = Run(Command(parallelism=1), threading.Event())
        existing = {"machine": {"definition": {"id": "2C1F7A90-0000-4000-8000-000000000001"}}}
        methods = {
            "document": mock.Mock(return_value={"name": "web"}), "find_by_name": mock.Mock(return_value=existing),
            "wait_until_settled": mock.Mock(), "apply": mock.Mock(side_effect=AssertionError("The provider changed a foreign VM."))}
        with mock.patch.multiple(VM, **methods), self.assertRaisesRegex(ApusError, "The VM web already exists"):
            VM(cluster, []).create({"name": "web", "from": None, "image": None}, {})
