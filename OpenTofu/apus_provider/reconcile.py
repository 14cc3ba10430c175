"""Combines configured values with values that the node has normalized, so that only real changes appear in a plan.

The state keeps the user's spelling, such as `2048MiB`. A snapshot has the node's spelling of the same settings, such as `2 GiB`.
These functions compare only snapshots with each other, so they need to know nothing about the settings.
"""

from collections.abc import Callable
from typing import Any

from .schema import UNKNOWN, has_unknown


def refreshed(state: Any, old: Any, new: Any) -> Any:
    """Returns the state with the values that have changed between the snapshots `old` and `new`."""
    if old == new:
        return state
    if _are_objects(state, old, new):
        return {**state, **{name: refreshed(state[name], old[name], new[name]) for name in new}}
    if _are_device_lists(state, old, new):
        known = {before["name"]: (item, before) for item, before in zip(state, old, strict=False) if len(state) == len(old)}
        return [refreshed(*known[item["name"]], item) if item["name"] in known else item for item in new]
    return new


def planned(config: Any, state: Any, old: Any, new: Any) -> Any:
    """Returns the state's values where the snapshots are equal, and otherwise the configured ones.

    `new` is the snapshot that the configuration would produce. OpenTofu rejects a null in place of a configured value.
    """
    if old == new and not has_unknown(config) and (state is not None or config is None):
        return state
    if _are_objects(config, state, old, new):
        return {name: planned(config[name], state[name], old[name], new[name]) for name in new}
    if _are_device_lists(config, state, old, new) and len(config) == len(new):
        rows = list(zip(config, state, old, new, strict=False))
        merged = [planned(*row) if row[2]["name"] == row[3]["name"] else row[0] for row in rows]
        return merged + config[len(rows):]
    return config


def undecided(config: Any, state: Any, is_equivalent: Callable[[Any], bool]) -> Any:
    """Plans the values while the node cannot preview the whole change. An omitted value might be kept or reset, so it is unknown.

    OpenTofu plans again during the apply, and requires the same known values. Like `planned`, this function therefore keeps the state's
    value if the configured one is only another spelling. `is_equivalent` returns whether a value can replace `state` without an effect.
    """

    def part(key: Any) -> Any:
        def with_part(value: Any) -> bool:
            return is_equivalent({**state, key: value} if isinstance(state, dict) else [*state[:key], value, *state[key + 1:]])

        return undecided(config[key], state[key], with_part)

    if config is None or state is None:
        return UNKNOWN if config is None and state is not None else config
    if not has_unknown(config) and (config == state or is_equivalent(config)):
        return state
    if _are_objects(config, state):
        return {name: part(name) for name in config}
    if _are_device_lists(config, state):
        names = [str(device["name"]).lower() for device in state]
        return [part(index) if names[index:index + 1] == [str(item["name"]).lower()] else item for index, item in enumerate(config)]
    return config


def assuming_unchanged(config: Any, state: Any) -> Any:
    """Replaces unknown values with those of the state, so that the node can compare the known ones."""
    if _are_objects(config, state):
        return {name: assuming_unchanged(value, state[name]) for name, value in config.items()}
    if isinstance(config, list) and isinstance(state, list):
        return [assuming_unchanged(*pair) for pair in zip(config, state, strict=False)] + config[len(state):]
    return state if config is UNKNOWN else config


def is_contained(config: Any, state: Any) -> bool:
    """Whether the state has every configured value, with the same spelling."""
    if _are_objects(config, state):
        return all(is_contained(value, state[name]) for name, value in config.items())
    if _are_device_lists(config, state):
        return len(config) == len(state) and all(map(is_contained, config, state))
    return config is None or bool(config == state)


def resolved(plan: Any) -> Any:
    """Replaces the unknown values that are left after an apply with null."""
    if isinstance(plan, dict):
        return {name: resolved(value) for name, value in plan.items()}
    if isinstance(plan, list):
        return [resolved(item) for item in plan]
    return None if plan is UNKNOWN else plan


def _are_objects(*values: Any) -> bool:
    return all(isinstance(value, dict) for value in values)


def _are_device_lists(*values: Any) -> bool:
    return all(isinstance(value, list) and _are_objects(*value) for value in values)
