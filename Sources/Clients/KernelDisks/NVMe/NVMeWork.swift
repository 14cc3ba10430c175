import CBlockDevice
import Executors
import Foundation
import SCSI

/// What is asked of an NVMe disk itself, in NVMe's own words; blocks until it is answered.
struct NVMeWork: Sendable {
    let disk: KernelDisk
    let command: SCSICommand
    let end: ContinuousClock.Instant

    private var block: [UInt8] { command.descriptorBlock }
    /// Of the namespace. A map of multipath has the same one behind a word of its own.
    private var name: String { disk.name.hasPrefix("mpath-") ? String(disk.name.dropFirst(6)) : disk.name }

    func reply() throws(SCSITransportError) -> SCSIReply {
        do throws(Failure) {
            switch block[0] {
            case Operation.testUnitReady: return try run(.identifyNamespace).reply
            case Operation.inquiry where block[1] & 1 != 0: return cut(try identity().page(block[2], name: name, number: disk.lun))
            case Operation.inquiry: return cut(try identity().inquiry)
            case Operation.readCapacity16: return cut(try identity().capacity)
            case Operation.modeSense10 where block[2] & 0x3f == 0x08: return cut(try identity().cachingPage)
            case Operation.reserveIn: return cut(try reserveIn())
            case Operation.reserveOut: return try reserveOut()
            default: return SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2000))
            }
        } catch {
            switch error {
            case .refused(let reply): return reply
            case .malformed(let problem): throw lost("\(problem)")
            case .lost(let reason): throw lost(reason)
            }
        }
    }

    private enum Failure: Error {
        /// The disk has answered, with anything but success.
        case refused(SCSIReply)
        case malformed(MalformedData)
        case lost(String)
    }

    private func lost(_ reason: String) -> SCSITransportError {
        SCSITransportError(
            cause: .refused, outcome: .unknown, description: "\(command.name) did not reach \(disk.device): \(reason).")
    }

    /// As much as was asked for; a refusal where there is nothing.
    private func cut(_ data: [UInt8]?) -> SCSIReply {
        guard let data, case .fromDevice(let byteCount) = command.transfer else {
            return SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2400))
        }
        return SCSIReply(status: .good, data: Array(data.prefix(byteCount)))
    }

    private func identity() throws(Failure) -> NVMeIdentity {
        let (controller, namespace) = (try read(.identifyController), try read(.identifyNamespace))
        do throws(MalformedData) { return try NVMeIdentity(controller: controller, namespace: namespace) } catch { throw .malformed(error) }
    }

    private func reserveOut() throws(Failure) -> SCSIReply {
        guard let change = NVMeCommand(persistentReserveOut: command) else { return cut(nil) }
        let reply = try run(change).reply
        // The target of Linux 6.13 to 7.3.1 does nothing when the holder preempts another host, and answers with success (drivers/nvme/target/pr.c).
        if reply.status == .good, let victim = change.victim, try reservationReport().registrants.contains(where: { $0.key == victim }) {
            return SCSIReply(status: .checkCondition, sense: SCSISense(key: .hardwareError, code: 0x4400))
        }
        return reply
    }

    private func reserveIn() throws(Failure) -> [UInt8]? {
        let report = try reservationReport()
        switch block[1] & 0x1f {
        case 0: return report.keys
        case 1: return report.reservation
        case 2: return try identity().reservationCapabilities(persistsNow: report.persistsThroughPowerLoss)
        default: return nil
        }
    }

    private func reservationReport() throws(Failure) -> NVMeReservationReport {
        var room = 63
        while true {
            let data = try read(.reservationReport(byteCount: NVMeReservationReport.byteCount(registrants: room)))
            let report: NVMeReservationReport
            do throws(MalformedData) { report = try NVMeReservationReport(parsing: data) } catch { throw .malformed(error) }
            guard report.registrantCount > room else { return report }
            room = report.registrantCount
        }
    }

    // MARK: The way to the disk

    private func read(_ command: NVMeCommand) throws(Failure) -> [UInt8] {
        let answer = try run(command)
        guard answer.reply.status == .good else { throw .refused(answer.reply) }
        return answer.data
    }

    /// The kernel chooses the path, but does not repeat a command when that one fails.
    private func run(_ command: NVMeCommand) throws(Failure) -> (reply: SCSIReply, data: [UInt8]) {
        var reason = ""
        let result = pollBlocking(until: end, every: .milliseconds(50)) { () -> (reply: SCSIReply, data: [UInt8])? in
            for path in disk.paths { do throws(PathFailure) { return try send(command, to: path) } catch { reason = error.reason } }
            return nil
        }
        guard let result else { throw .lost(reason) }
        return result
    }

    private struct PathFailure: Error { var reason: String }

    private func send(_ command: NVMeCommand, to path: String) throws(PathFailure) -> (reply: SCSIReply, data: [UInt8]) {
        // Root may send any command all the same, and udev takes no notice.
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw PathFailure(reason: String(cString: strerror(errno))) }
        defer { close(descriptor) }
        var data: [UInt8]
        switch command.transfer {
        case .none: data = []
        case .fromDevice(let byteCount): data = [UInt8](repeating: 0, count: byteCount)
        case .toDevice(let bytes): data = bytes
        }
        let result = data.withUnsafeMutableBytes {
            cblock_nvme(
                descriptor, command.isAdmin, command.opcode, command.word10, command.word11, $0.baseAddress, UInt32($0.count),
                DiskWork.milliseconds)
        }
        guard result >= 0 else { throw PathFailure(reason: String(cString: strerror(-result))) }
        let status = NVMeStatus(field: result)
        guard !status.isOfPath else { throw PathFailure(reason: "its path fails with status \(String(status.code, radix: 16))h") }
        return (status.reply, data)
    }
}
