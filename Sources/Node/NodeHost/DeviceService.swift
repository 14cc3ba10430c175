import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import NodeClient
import NodeContext
import Processes

/// Lists the network interfaces, disks, and PCI and USB devices of the hosts.
package struct DeviceService: NodeComponent {
    package let environment: NodeEnvironment

    package init(environment: NodeEnvironment) { self.environment = environment }

    /// The endpoints that this component handles.
    package static let routes: [Route<DeviceService>] = [
        Route(Endpoints.ownDevices) { service, _ in await service.ownDevices() },
        Route(Endpoints.devices) { service, _ in await service.devices() },
    ]

    package func devices() async -> [NodeDevices] {
        async let own = ownDevices()
        let replies = await peers.askAll(waiting: .seconds(8)) { (peer) async throws(APIError) in try await peer.call(Endpoints.ownDevices)
        }
        let others = replies.map { node, reply in
            switch reply {
            case .success(let devices): devices
            case .failure(let error): NodeDevices(node: node, problem: error.message)
            }
        }
        return ([await own] + others).sorted { $0.node < $1.node }
    }

    private func ownDevices() async -> NodeDevices {
        var devices = NodeDevices(node: node)
        var problems: [String] = []
        do { devices.interfaces = try await IPRoute.interfaces().compactMap(Self.describe) } catch { problems.append(error.message) }
        do { devices.disks = try await disks() } catch { problems.append(translate(error, while: "Listing the disks").message) }
        do { devices.passthrough = try await hostDevices() } catch {
            problems.append(translate(error, while: "Listing the PCI and USB devices").message)
        }
        devices.problem = problems.isEmpty ? nil : problems.joined(separator: " ")
        return devices
    }

    private static func describe(_ interface: HostInterface) -> NodeInterface? {
        let kind: NodeInterface.Kind
        switch interface.kind {
        case .tap: return nil
        case .adapter where interface.name == "lo": return nil
        case .adapter: kind = interface.bondMode == nil ? .adapter : .bond
        case .bridge: kind = .bridge
        case .vlan: kind = .vlan
        }
        var result = NodeInterface(
            name: interface.name, kind: kind, master: interface.master, hasLink: HostFacts.hasCarrier(interface.name), mac: interface.mac,
            mtu: interface.mtu, addresses: interface.addresses, isManaged: NetworkPlan.isOwn(interface.name))
        if kind != .bridge, let speed = HostFacts.line(of: "/sys/class/net/\(interface.name)/speed").flatMap({ Int($0) }), speed > 0 {
            result.megabitsPerSecond = speed
        }
        return result
    }

    private func hostDevices() async throws -> [HostDevice] {
        let scanner = DeviceScanner(root: DeviceScanner.hostRoot, configuration: DeviceConfiguration(await registry.state, on: node))
        guard let findings = try await runBlocking(within: .seconds(5), { try scanner.scan() }) else {
            throw error(.timeout, "Cannot list the PCI and USB devices of \(node): a device does not respond.")
        }
        return DeviceCheck.annotating(findings.map(\.device), on: node)
    }

    private func disks() async throws -> [NodeDisk] {
        let lsblk = Program(BlockDeviceList.command, timeout: .seconds(5), termination: .immediate, environment: Program.systemEnvironment)
        let result = try await lsblk.run()
        guard result.isSuccess else {
            throw error(.failed, "Cannot list the disks of \(node): \(result.timedOut ? "a disk does not respond." : result.text)")
        }
        // lsblk does not recognize the content of an Apus disk.
        let state = await registry.state
        let local = (state?.backends ?? [:]).values.compactMap(\.local).filter { $0.node == node && $0.path.hasPrefix("/dev/") }
        return try BlockDeviceList.disks(
            in: result.output, volumePaths: Set(local.map { URL(filePath: $0.path).resolvingSymlinksInPath().path }),
            clusterDisks: (state?.disks ?? [:]).keys.map(\.rawValue))
    }
}
