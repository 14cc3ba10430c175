import ClusterAPI
import ClusterModel
import Lab
import NodeClient

extension Bench {
    /// Imports a libvirt VM with 8 GiB of random data while it is off, and then while its guest writes.
    func warmImport(_ benchmark: Benchmark) async throws -> [Row] {
        let (lab, client) = (apus.lab, try apus.client("n1"))
        func run(_ command: String) async throws { _ = try await lab.apus(command.split(separator: " ").map(String.init), seconds: 3_600) }
        return try await LabSourceHost.with(in: lab) { host in
            try await host.connect(to: lab)
            try await host.defineWriter("source", guest: apus.guest, dataMiB: 8_192)
            var (cutovers, coldImports): ([Double], [Double]) = ([], [])
            for number in 1...(runs + 4) / 5 {
                // --detach prevents the fallback to a staged import, which is slower and would improve the ratio.
                let cold = try await timed {
                    try await run("vm import \(host.address)/source --name cold\(number) --yes --detach")
                    try await run("import wait cold\(number)")
                }
                // A deleted VM keeps the UUID of the source, which would prevent the next import.
                try await run("vm delete cold\(number) --purge --yes")

                let name = try VMName("warm\(number)")
                try await host.startWriter("source")
                try await run("vm import \(host.address)/source --name \(name) --warm --yes")
                try await run("import cutover \(name) --yes")
                guard let cutover = try await client.call(Endpoints.importStatus, name).cutoverSeconds else {
                    throw BenchError("The import of \(name) reports no cutover time.")
                }
                _ = try await client.stopMachine(name, force: true)
                try await run("vm delete \(name) --purge --yes")
                try await run("import rollback \(name) --yes")

                cutovers.append(cutover)
                coldImports.append(cold)
                progress("\(benchmark.rawValue) \(number)  cutover \(shortNumber(cutover)) s; cold import \(shortNumber(cold)) s")
            }
            return [
                try Row(benchmark.rawValue, unit: "s", ours: cutovers, peer: "cold import", peers: coldImports, goal: .ratioAtMost(0.05))
            ]
        }
    }
}
