import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// What concerns all hosts, and what is kept for a bad day.
    @Suite struct MaintenanceTests {
        @Test("the configuration is saved and read again, and a bundle for support is packed", .timeLimit(.minutes(3)))
        func files() async throws {
            try await story(expecting: ["/v1/cluster/restore"]) { stage, browser in
                try await stage.visit("maintenance")
                // In the place of the browser's folder for downloads.
                let catching =
                    "(window.kept = [], URL.createObjectURL = file => { kept.push(file) }, HTMLAnchorElement.prototype.click = () => {}, true)"
                let _: Bool = try await browser.value(catching)
                try await browser.click(.button, "Download support bundle")
                try await browser.wait(until: "the bundle is there", within: .seconds(60), "kept.length === 1")
                #expect(try await browser.value("kept[0].size") > 1_000)
                try await browser.click(.button, "Download configuration")
                try await browser.wait(until: "the configuration is there", "kept.length === 2")
                let saved: String = try await browser.value("kept[1].text()")
                let file = FileManager.default.temporaryDirectory.appending(path: "backup-\(UUID()).json")
                try Data(saved.utf8).write(to: file)
                defer { try? FileManager.default.removeItem(at: file) }

                try await browser.click(.link, "Restore configuration…")
                try await browser.give(file: file.path, to: "File")
                try await browser.see("Backup of the cluster lab")
                try await browser.picture("restore")
                try await browser.click(.checkbox, "All nodes of that cluster are permanently powered off")
                try await browser.click(.button, "Restore")
                try await browser.see("The backup belongs to this cluster.")
            }
        }

        @Test("a backup plan is created, edited, run and removed, and its backup is restored", .timeLimit(.minutes(4)))
        func backups() async throws {
            try await story { stage, browser in
                let folder = FileManager.default.temporaryDirectory.appending(path: "apus-console-\(UUID())")
                defer { try? FileManager.default.removeItem(at: folder) }
                try await stage.machine("web1")
                do {
                    try await createAndEditPlan(repository: folder.path, stage, browser)
                    try await runAndVerifyPlan(stage, browser)
                    try await restoreBackup(stage, browser)
                    try await stage.open("backups")
                    try await findBackupByName(stage, browser)
                    try await browser.click(.button, "Remove plan…")
                    try await browser.click(.button, "Remove")
                    try await browser.see("The cluster has no backup plan.")
                } catch {
                    await #expect(throws: Never.self) { try await removeRepositories(stage) }
                    throw error
                }
                try await removeRepositories(stage)
            }
        }

        private func createAndEditPlan(repository: String, _ stage: ConsoleStage, _ browser: Browser) async throws {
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
            try await browser.write("web1", into: "VMs")
            try await browser.write(expected.time, into: "Start time")
            try await browser.write("UTC", into: "Time zone")
            try await browser.write("2", into: "Hourly backups")
            try await browser.write("3", into: "Daily backups")
            try await browser.click(.checkbox, "Verify backups every week")
            try await browser.click(.button, "Save plan")
            try await browser.see("Store the key outside the cluster", within: .seconds(60))
            let key = try await client.backupKey().key
            try await browser.see(key.exposed)
            try await browser.click(.link, "Close")
            try await browser.see(row: "nightly", "1 VM", "Every day at \(expected.time)", "Not due yet")

            expected.minute = (expected.minute + 1) % BackupPlan.minutesOfDay
            try await browser.click(.link, "Edit plan…")
            try await browser.write(expected.time, into: "Start time")
            try await browser.click(.button, "Save plan")
            try await browser.see(row: "nightly", "Every day at \(expected.time)")
            try await browser.see("2 hourly, 3 daily, 4 weekly and 12 monthly")
            let saved = try await client.backupPlans().map(\.plan)
            #expect(saved == [expected])
        }

        private func runAndVerifyPlan(_ stage: ConsoleStage, _ browser: Browser) async throws {
            try await browser.click(.button, "Back up now")
            try await browser.see("Backed up", within: .seconds(90))
            try await browser.see(row: "web1", "Backed up")
            // Nothing listens there.
            let request = VerifyBackupRequest(machine: VMName(unchecked: "web1"), port: 9, seconds: 1)
            #expect(try await stage.client("n1").waiting(.seconds(90)).verifyBackup(request).problem != nil)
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
            let backups = try await client.keptBackups(of: VMName(unchecked: "web1"))
            let id = String(try #require(backups.first).id.prefix(8))
            let name = VMName(unchecked: "recovered")
            try await stage.open("machines/web1")
            try await browser.see(row: id, "nightly")
            try await browser.click(.link, "Restore VM")
            try await browser.see("This restore uses backup \(id) of web1")
            try await browser.write(name.rawValue, into: "Name of the new VM")
            try await browser.picture("restore a backup")
            try await browser.click(.button, "Restore VM")
            let isRestored = try await eventually(within: 60) {
                guard let restored = try await client.machines().first(where: { $0.machine.name == name }) else { return false }
                let isRestoring = try await client.tasks().contains { $0.subject == name.rawValue && $0.outcome == nil }
                return !isRestoring && restored.machine.isIncomplete != true && restored.state == .stopped
            }
            try #require(isRestored, "The restored VM is missing or incomplete.")
            try await browser.wait(until: "the console shows the VM list", "location.hash === '#/machines'")
            try await client.deleteMachine(name)
        }

        private func findBackupByName(_ stage: ConsoleStage, _ browser: Browser) async throws {
            try await browser.click(.button, "Restore VM…")
            try await browser.write("web1", into: "VM name")
            try await browser.click(.button, "Find backup")
            try await browser.see("This restore uses backup")
            try await stage.open("backups")
        }

        /// VM pages read all known repositories, so a repository without its directory would fail later tests.
        private func removeRepositories(_ stage: ConsoleStage) async throws {
            let client = try stage.client("n1")
            for repository in try await client.repositories() {
                for plan in repository.plans { _ = try await client.removeBackupPlan(plan) }
                _ = try await client.removeRepository(RemoveRepositoryRequest(location: repository.location))
            }
        }
    }
}
