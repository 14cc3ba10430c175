"""The resource apus_backup_plan."""

from .resource import Instance, Resource
from .schema import Attribute, Document, Values


class BackupPlan(Resource):
    kind = "backup-plan"
    noun = "backup plan"
    description = "A backup plan. Destroying it keeps the existing backups."
    settings = (
        Attribute("name", "string", "Name of the plan.", "required"),
        Attribute("repository", "string", "Location of the repository, without credentials.", "required"),
        Attribute("vms", "string", "Names of the VMs to back up. The default is all VMs.", collection="list", can_be_empty=False),
        Attribute("tag", "string", "Tag that the VMs must have."),
        Attribute("at", "string", "Start time, such as 01:30."),
        Attribute("every", "string", "Interval, such as 4h or 1d."),
        Attribute("timeZone", "string", "Time zone of the start time, such as Europe/Berlin."),
        Attribute("keep", "string", "Retention, such as 7d,4w,12m."),
        Attribute("appendOnly", "bool", "Whether the repository allows no deletions."),
        Attribute("verify", "bool", "Whether Apus boots backups to verify them."),
        Attribute(
            "s3", "object", "Settings of an S3 repository.",
            children=(
                Attribute("region", "string", "Region of the bucket."),
                Attribute("bucketLookup", "string", "How the bucket is addressed: auto, dns or path."),
                Attribute("proxy", "string", "URL of an HTTP proxy, without credentials."),
            )),
    )
    others = (
        Attribute("allowExpiry", "bool", "Whether a change may make existing backups expire.", "option"),
        Attribute("id", "string", "Name of the plan.", "output"),
    )
    # A plan usually refers to its VMs, so OpenTofu deletes them only afterward.
    deletion_delay = 0

    def is_forced(self, config: Values, prior: Instance | None) -> bool:
        return config["allow_expiry"] is True

    def documents(self, config: Values, prior: Instance | None) -> list[Document]:
        document, *deletions = super().documents(config, prior)
        # The node regards a renamed plan as new, and would give it its own time zone.
        if prior is not None and deletions and prior.snapshot["time_zone"]:
            document.setdefault("timeZone", prior.snapshot["time_zone"])
        return [document, *deletions]
