import ClusterModel
import Foundation
import Testing

@testable import QEMU

@Suite("The VM generation ID device", .serialized, .timeLimit(.minutes(3)))
struct GenerationIDDeviceTests {
    @Test("QEMU has the ID, and a restarted service finds it again", arguments: ["pc-q35-7.2", "pc-i440fx-7.2"])
    func process(machineType: String) async throws {
        let bed = try await TestBed()
        let (definition, folder) = (Sample.definition(machineType: machineType, disks: 0), bed.machineFolder("web1"))
        let line = try QEMUCommandLine(definition, layout: .generationID, on: Sample.settings(for: definition, folder: folder.path))
        let process = try await MachineProcess.start(line, folder: folder, user: bed.user)
        defer { kill(process.processID, SIGKILL) }
        let reported = try TestMonitor(folder.controlSocket).human("info vm-generation-id")
        #expect(reported.contains(Sample.generationID.uuidString.lowercased()))
        let adopted = try #require(MachineProcess.adopt(folder: folder))
        #expect(adopted.layout == .generationID && adopted.generationID == Sample.generationID)
    }

    @Test("A guest that booted without the device does not get it", arguments: HardwareLayout.allCases.filter { $0 < .generationID })
    func earlierLayouts(layout: HardwareLayout) throws {
        #expect(try !Sample.commandLine(Sample.definition(), layout: layout).listing.contains("vmgenid"))
    }

    @Test("QEMU never chooses the ID") func missingID() {
        let definition = Sample.definition()
        var settings = Sample.settings(for: definition)
        settings.generationID = nil
        #expect(throws: CommandLineError.noGenerationID(definition.name)) {
            try QEMUCommandLine(definition, layout: .generationID, on: settings)
        }
    }

    @Test(arguments: [
        ("pc-i440fx-2.4", false), ("pc-q35-2.8", false), ("pc-q35-2.9", true), ("pc-i440fx-2.12", true), ("pc-q35-10.0", true),
    ])
    func machineTypes(type: String, isSupported: Bool) { #expect(Sample.definition(machineType: type).supportsGenerationID == isSupported) }
}
