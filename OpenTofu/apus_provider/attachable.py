"""The objects that network adapters name. The cluster does not delete one that is in use.

OpenTofu deletes an object before it updates the VMs that referred to it. A plan can therefore delete one only together with its VMs.
"""

from . import api
from .client import ApusError
from .resource import Instance, Resource
from .run import Fate


class Attachable(Resource):
    """A network or a rule set."""

    def is_named_by(self, adapter: api.Adapter, name: str) -> bool:
        raise NotImplementedError

    def users(self, name: str) -> list[str]:
        """Includes the VMs that use the object only until their next start, or from then on."""
        return [
            status["machine"]["definition"]["name"] for status in self.cluster.client.call(api.VMS, None)
            if any(
                self.is_named_by(adapter, name) for definition in (status["machine"]["definition"], status.get("planned"))
                if definition is not None for adapter in definition["interfaces"])]

    def check_removal(self, name: str, verb: str) -> None:
        users = self.users(name)
        remaining, is_certain = self.cluster.remaining_vms(users, Fate.DELETED, Fate.REPLACED)
        if not remaining:
            self.check_deletion_losses(name, users)
        elif is_certain:
            raise ApusError(self.in_use(name, verb, remaining), "refused")
        else:
            self.warn(name, "the apply fails unless this plan deletes its VMs", self.in_use(name, verb, remaining))

    def check_rename(self, name: str) -> None:
        if users := self.users(name):
            raise ApusError(self.in_use(name, "rename", users), "refused")

    def delete(self, prior: Instance) -> None:
        try:
            super().delete(prior)
        except ApusError as error:
            if error.code in ("refused", "failed") and (users := self.users(prior.values["id"])):
                raise ApusError(self.in_use(prior.values["id"], "delete", users), error.code) from error
            raise

    def in_use(self, name: str, verb: str, users: list[str]) -> str:
        listed = ", ".join(users[:20]) + (f" and {len(users) - 20} more" if len(users) > 20 else "")
        advice = (
            f"First remove it from the adapters of {'this VM' if len(users) == 1 else 'these VMs'} in a separate apply, "
            "and keep its resource unchanged until then. A pending change counts only after a restart of the VM. "
            "If OpenTofu does not manage a VM, change it in the cluster.")
        if verb == "delete":
            advice += f" To leave the {self.noun} in the cluster, use: tofu state rm ADDRESS"
        return f"Cannot {verb} the {self.noun} {name}, because {listed} {'uses' if len(users) == 1 else 'use'} it. {advice}"
