import Foundation
import TestSupport

/// OpenIPMI's management board without a host, on the loopback interface.
enum IPMISimulator {
    /// - Parameter body: Gets the port, and the file that says whether there is power: 1 or 0.
    static func run(_ body: @escaping @Sendable (_ port: Int, _ state: String) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("ipmi")
        let port = Int.random(in: 20_000..<30_000)
        let auths = "none md2 md5 straight"
        try """
        name "apus"
        set_working_mc 0x20
          startlan 1
            addr 127.0.0.1 \(port)
            priv_limit admin
            allowed_auths_admin \(auths)
            guid a123456789abcdefa123456789abcdef
          endlan
          chassis_control "\(folder)/power"
          user 2 true "apus" "pw'x" admin 10 \(auths)

        """.write(toFile: folder.path + "/lan.conf", atomically: false, encoding: .utf8)
        try """
        mc_setbmc 0x20
        mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
        mc_enable 0x20

        """.write(toFile: folder.path + "/board.emu", atomically: false, encoding: .utf8)
        try "1\n".write(toFile: folder.path + "/state", atomically: false, encoding: .utf8)
        try """
        #!/bin/sh
        cd \(folder)
        case $1 in
          get) echo "power:$(cat state)" ;;
          set) echo "$3" >state ;;
        esac

        """.write(toFile: folder.path + "/power", atomically: false, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: folder.path + "/power")
        try await withThrowingTaskGroup(of: Void.self) { group in
            let simulator = ["ipmi_sim", "-c", "\(folder)/lan.conf", "-f", "\(folder)/board.emu", "-s", folder.path, "-n"]
            group.addTask { _ = try await runProgram(simulator, seconds: 50) }
            group.addTask { try await body(port, folder.path + "/state") }
            // Either ends first; the simulator, when it cannot begin.
            try await group.next()
            group.cancelAll()
        }
    }
}
