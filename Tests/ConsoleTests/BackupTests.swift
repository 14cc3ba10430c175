import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Synchronization
import Testing

extension ConsoleTests {
    /// Backup plans, repositories and restores.
    @Suite struct BackupTests {
        /// The tests share a cluster, whose backup key stays saved after the first of them.
        private static let isKeySaved = Atomic<Bool>(false)
        private let folder = FileManager.default.temporaryDirectory.path + "/apus-console-\(UUID())"
        private var repository: String { folder + "/repository" }

        @Test("a backup plan is created, edited, run and removed, and its backup is restored", .timeLimit(.minutes(8)))
        func plans() async throws {
            try await withPlan { stage, browser in
                try await verifyBackup(stage, browser)
                try await restoreBackup(stage, browser)
                try await stage.open("backups")
                try await findBackupByName(stage, browser)
                try await browser.click(.button, "Remove plan…")
                try await browser.see("and no longer be backed up")
                try await browser.click(.button, "Remove")
                try await browser.see("The cluster has no backup plan.")
            }
        }

        @Test("a plan change lists the backups that it deletes, and a check finds damage", .timeLimit(.minutes(8)))
        func deletionAndDamage() async throws {
            try await withPlan { stage, browser in
                let client = try stage.client("n1")
                // The plan keeps the newest backup of an hour, so it deletes the first of these.
                try await run(
                    """
                    export RESTIC_PASSWORD=\(try await client.call(Endpoints.backupKey).key.exposed)
                    for minute in 10 20; do
                      restic -q --no-cache -r \(repository) backup --host \(UUID()) --tag machine=other,plan=nightly \
                        --time "2001-06-01 01:$minute:00" /etc/hosts
                    done
                    """, stage)
                try await browser.click(.link, "Edit plan…")
                try await browser.click(.checkbox, "Adopt backups of other clusters")
                try await browser.click(.button, "Save plan")
                try await browser.see("permanently delete 1 backup", within: .seconds(60))
                try await browser.see(row: "other", "2001")
                try await browser.picture("confirm the deletion of backups")
                try await browser.click(.checkbox, "Delete the backups listed below")
                try await browser.click(.button, "Confirm and save")
                try await browser.see("Passed", within: .seconds(60))

                try await run("printf rot | dd of=$(ls -S \(repository)/data/*/* | head -1) bs=1 seek=1000 conv=notrunc", stage)
                try await browser.click(.button, "Check repository…")
                try await browser.click(.button, "Start check")
                try await browser.see("Repository check failed", within: .seconds(90))
                try await browser.picture("damaged repository")
                try await stage.open("machines/web1/backups")
                try await browser.see(row: "nightly", "Damaged")

                try await stage.open("repositories")
                try await browser.see("Damaged backups")
                try await browser.click(.button, "Delete damaged backups…")
                try await browser.write("delete", into: "Type")
                try await browser.click(.button, "Delete")
                try await browser.wait(
                    until: "the damaged backups are deleted", within: .seconds(90), "!document.body.innerText.includes('Damaged backups')")
            }
        }

        @Test(
            "a file is restored from the page of its VM", .timeLimit(.minutes(10)),
            .enabled(if: access("/usr/bin/guestfish", X_OK) == 0, "Needs guestfish, which `make test ALL=1` installs."))
        func files() async throws {
            try await withPlan(guest: .linux) { stage, browser in
                try await stage.open("machines/web1/backups")
                try await browser.click(.link, "Restore files")
                try await browser.see("syslinux.cfg", within: .seconds(300))
                try await browser.click(.checkbox, "Select syslinux.cfg")
                try await browser.picture("browse a backup")
                try await browser.click(.button, "Restore files")
                try await browser.see("Download syslinux.cfg", within: .seconds(300))
                let content: String = try await browser.value("fetch(document.querySelector('a[download]').href).then(r => r.text())")
                #expect(content.hasPrefix("DEFAULT guest"))
                let client = try stage.client("n1")
                #expect(try await client.tasks().first { $0.title == "Restoring files of web1" }?.requestedBy == "anna")
                let events = try await client.call(Endpoints.events, 0)
                #expect(events.contains { $0.sentence.contains("was started by anna") })
                let records = try await client.call(Endpoints.auditLog, body: AuditQuery(text: "anna web1 directory", limit: 10)).records
                #expect(records.contains { $0.action == "List a directory in a backup" })

                try await browser.click(.checkbox, "Save to a directory on the node")
                try await browser.write(folder + "/files", into: "Target directory")
                try await browser.click(.button, "Restore files")
                try await browser.see("The files from the backup", within: .seconds(300))
                #expect(try String(contentsOfFile: folder + "/files/syslinux.cfg", encoding: .utf8).hasPrefix("DEFAULT guest"))
            }
        }

        @Test("a VM is backed up with its plan and restored in place, and the audit log names the user", .timeLimit(.minutes(8)))
        func inPlace() async throws {
            try await withPlan { stage, browser in
                let client = try stage.client("n1")
                func awaitTask(_ title: String) async throws {
                    try await requireEventually(within: 120, "\(title)") {
                        try await client.tasks().first { $0.title == title }?.outcome == .done
                    }
                }
                try await stage.open("machines/web1")
                try await browser.click(.button, "Backup")
                try await browser.click(.button, "Back up…")
                try await browser.see("nightly (\(repository))")
                try await browser.click(.button, "Back up")
                try await awaitTask("Backing up web1")
                try await browser.click(.link, "Restore from backup…")
                try await browser.click(.checkbox, "Restore in place")
                try await browser.write("web1", into: "Type")
                try await browser.picture("restore in place")
                try await browser.click(.button, "Restore VM")
                try await awaitTask("Restoring web1 in place")
                try await awaitTask("Restoring the disks of web1")
                let replaced = try #require(await client.call(Endpoints.deletedMachines).first)
                #expect(replaced.deletedBy == "anna")
                #expect(try await client.machine(VMName(unchecked: "web1")).state == .running)
                try await stage.open("deleted-machines")
                try await browser.see(row: "web1", "replaced by a restore")
                try await client.call(Endpoints.discardMachine, replaced.definition.id)
                try await stage.open("audit")
                try await browser.see(row: "Restoring web1 in place", "VM web1", "anna")
                try await browser.see(row: "Permanently deleting a VM", "deleted VM web1")
            }
        }

        @Test("a backup is verified, and its repository is removed and added again", .timeLimit(.minutes(8)))
        func verificationAndRepositories() async throws {
            try await withPlan(guest: .linux, expecting: ["/repositories - Failed to load resource"]) { stage, browser in
                try await browser.click(.link, "Verify backup of web1")
                try await browser.write("9", into: "Port")
                try await browser.write("1", into: "Timeout")
                try await browser.click(.button, "Start verification")
                try await browser.see("Verification failed", within: .seconds(90))
                try await browser.see("Screenshot of the backup of web1")
                try await stage.open("machines/web1/backups")
                try await browser.click(.link, "Verify backup from")
                try await browser.click(.button, "Start verification")
                try await browser.see("Verification passed", within: .seconds(180))

                try await stage.open("backups")
                try await browser.click(.link, "Manage repositories")
                try await browser.see("The repository is used by nightly.")
                try await removePlan(BackupPlanName(unchecked: "nightly"), stage)
                try await browser.click(.button, "Remove repository…")
                try await browser.write("remove", into: "Type")
                try await browser.click(.button, "Remove")
                try await browser.see("The cluster has no backup repository.")
                try await browser.click(.link, "Add repository…")
                try await browser.write(folder + "/missing", into: "Repository")
                try await browser.click(.button, "Add repository")
                try await browser.wait(until: "the form shows the error", "document.querySelector('.body .refused')")
                try await browser.write(repository, into: "Repository")
                try await browser.write(stage.client("n1").call(Endpoints.backupKey).key.exposed, into: "Encryption key")
                try await browser.click(.button, "Add repository")
                try await browser.see(row: repository, "None")
            }
        }

        /// Runs `body` on the Backups page, with a plan that has backed up web1.
        private func withPlan(
            guest: LabGuestType = .minimal, expecting expected: [String] = [], _ body: (ConsoleStage, Browser) async throws -> Void
        ) async throws {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(atPath: folder) }
            try await story(expecting: expected, cleanUp: removeRepositories) { stage, browser in
                try await stage.machine("web1", guest: guest)
                try await createAndEditPlan(stage, browser)
                try await browser.click(.button, "Back up now")
                try await browser.see("Passed", within: .seconds(90))
                try await browser.see(row: "web1", "Backed up")
                try await body(stage, browser)
            }
        }

        private func run(_ script: String, _ stage: ConsoleStage) async throws {
            try await stage.node("n1").check(["sh", "-ec", script])
        }

        private func createAndEditPlan(_ stage: ConsoleStage, _ browser: Browser) async throws {
            let client = try stage.client("n1")
            // Both start times are about 12 hours away, so no scheduled run starts during the test.
            var expected = BackupPlan(
                name: BackupPlanName(unchecked: "nightly"), repository: repository, machines: [VMName(unchecked: "web1")],
                minute: (Int(Date().timeIntervalSince1970) / 60 + 720) % BackupPlan.minutesOfDay, timeZone: "UTC",
                keep: BackupRetention(hours: 2, days: 3, weeks: 4, months: 12))
            expected.isVerified = false
            try await stage.visit("")
            try await browser.click(.link, "Backups")
            try await browser.see("The cluster has no backup plan.")
            try await browser.click(.link, "Create plan…")
            try await browser.write("nightly", into: "Name")
            try await browser.write(repository, into: "Repository")
            try await browser.write("we", into: "VMs")
            try await browser.click(.option, "web1")
            try await browser.write(expected.time, into: "Start time")
            try await browser.write("UTC", into: "Time zone")
            try await browser.write("2", into: "Hourly backups")
            try await browser.write("3", into: "Daily backups")
            try await browser.click(.checkbox, "Verify backups every week")
            try await browser.click(.button, "Save plan")
            try await browser.see("Store the key outside the cluster", within: .seconds(60))
            let key = try await client.call(Endpoints.backupKey).key
            try await browser.see(key.exposed)
            let isUnsaved: Bool? = Self.isKeySaved.exchange(true, ordering: .relaxed) ? nil : true
            #expect(try await client.call(Endpoints.repositories).first?.hasUnsavedKey == isUnsaved)
            try await browser.click(.button, "I have saved the key")
            try await browser.see("The key is recorded as saved.")
            #expect(try await client.call(Endpoints.repositories).first?.hasUnsavedKey == nil)
            try await browser.click(.link, "Close")
            try await browser.see(row: "nightly", "1 VM", "Every day at \(expected.time)", "Not due yet")

            expected.minute = (expected.minute + 1) % BackupPlan.minutesOfDay
            try await browser.click(.link, "Edit plan…")
            try await browser.write(expected.time, into: "Start time")
            try await browser.click(.button, "Save plan")
            try await browser.see(row: "nightly", "Every day at \(expected.time)")
            try await browser.see("2 hourly, 3 daily, 4 weekly and 12 monthly")
            let saved = try await client.call(Endpoints.backupPlans).map(\.plan)
            #expect(saved == [expected])
        }

        private func verifyBackup(_ stage: ConsoleStage, _ browser: Browser) async throws {
            // Nothing listens there.
            let request = VerifyBackupRequest(machine: VMName(unchecked: "web1"), port: 9, seconds: 1)
            #expect(try await stage.client("n1").waiting(.seconds(90)).call(Endpoints.verifyBackup, body: request).problem != nil)
            try await browser.see(row: "web1", "Verification failed")
            try await browser.click(.button, "Show screenshot of web1")
            try await browser.see("Screenshot of the backup of web1")
            try await browser.picture("backed up")
            try await stage.open("machines")
            try await browser.see("Last backup")
            try await browser.picture("last backup")
        }

        private func restoreBackup(_ stage: ConsoleStage, _ browser: Browser) async throws {
            let client = try stage.client("n1")
            let backups = try await client.call(Endpoints.keptBackups, VMName(unchecked: "web1"))
            let id = String(try #require(backups.first).id.prefix(8))
            let name = VMName(unchecked: "recovered")
            try await stage.open("machines/web1")
            try await browser.see(row: "Backup", "The newest good backup is")
            try await stage.open("machines/web1/backups")
            try await browser.see(row: id, "nightly")
            try await browser.click(.link, "Restore VM")
            try await browser.see("This restore uses backup \(id) of web1")
            try await browser.write(name.rawValue, into: "Name of the new VM")
            try await browser.picture("restore a backup")
            try await browser.click(.button, "Restore VM")
            try await requireEventually(within: 60, "The restored VM is missing or incomplete.") {
                guard let restored = try await client.machines().first(where: { $0.machine.name == name }) else { return false }
                let isRestoring = try await client.tasks().contains { $0.subject == name.rawValue && $0.outcome == nil }
                return !isRestoring && !restored.machine.isIncomplete && restored.state == .stopped
            }
            try await browser.wait(until: "the console shows the VM list", "location.hash === '#/machines'")
            #expect(try await client.machine(name).machine.definition.interfaces.map(\.network) == [RestoredCopy.network.name])
            try await client.deleteMachine(name)
            // Later tests share the cluster, and expect no network.
            _ = try await client.call(Endpoints.removeNetwork, RestoredCopy.network.name)
        }

        private func findBackupByName(_ stage: ConsoleStage, _ browser: Browser) async throws {
            let _: Bool = try await browser.value("(performance.clearResourceTimings(), true)")
            try await browser.click(.button, "Restore VM…")
            try await browser.write("web1", into: "VM name")
            try await browser.click(.button, "Find backup")
            try await browser.see("This restore uses backup")
            // Each request reads the repository. The first one also checks the proposed name.
            try await browser.wait(until: "the name is checked", "!document.body.innerText.includes('Checking the protection')")
            #expect(try await selections(in: browser) == 1)
            try await stage.open("backups")
        }

        /// The number of requests for a backup selection that the page has completed.
        private func selections(in browser: Browser) async throws -> Int {
            try await browser.value("performance.getEntriesByType('resource').filter(e => e.name.endsWith('/backups/select')).length")
        }

        private func removePlan(_ name: BackupPlanName, _ stage: ConsoleStage) async throws {
            try await Requester.$consent.withValue(LossConsent(accepting: [.backup])) {
                _ = try await stage.client("n1").call(Endpoints.removeBackupPlan, name)
            }
        }

        /// VM pages read all known repositories, so a repository without its directory would fail later tests.
        private func removeRepositories(_ stage: ConsoleStage) async throws {
            let client = try stage.client("n1")
            for repository in try await client.call(Endpoints.repositories) {
                for plan in repository.plans { try await removePlan(plan, stage) }
                try await client.call(Endpoints.removeRepository, body: RemoveRepositoryRequest(location: repository.location))
            }
        }
    }
}
