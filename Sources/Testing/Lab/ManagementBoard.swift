import ClusterModel
import Foundation

/// Management boards of nodes: OpenIPMI's simulator on the storage network, which cuts and gives a node's power by commands of the lab.
extension LabNode {
    public static let boardPassword = "board"
    /// What `fence_ipmilan` needs to know of this node's board, but for the password.
    public var boardOptions: [String: String] {
        // The simulator does not tell its cipher suites, for which each call would wait ten seconds.
        ["ip": LabNetwork.sanAddress, "ipport": "\(boardPort)", "lanplus": "1", "cipher": "3", "username": "apus"]
    }
    private var boardPort: Int { 6_230 + (Int(name.rawValue.dropFirst()) ?? 0) }

    /// Runs until it is told to end, at the latest with the lab or after `seconds`.
    public func startBoard(seconds: Int = 600) async throws(LabError) -> RunningCommand {
        let folder = try lab.scratchFolder() + "/board-\(name)"
        try Files.makeFolder(folder)
        let allowed = "none md2 md5 straight"
        try write(
            """
            name "\(name)"
            set_working_mc 0x20
              startlan 1
                addr \(LabNetwork.sanAddress) \(boardPort)
                priv_limit admin
                allowed_auths_admin \(allowed)
                guid a123456789abcdefa123456789abcdef
              endlan
              chassis_control "\(folder)/power"
              user 2 true "apus" "\(Self.boardPassword)" admin 10 \(allowed)
            """, to: folder + "/lan.conf")
        try write("mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20", to: folder + "/board.emu")
        let apus = (lab.tools.apusd as NSString).deletingLastPathComponent + "/apus"
        try write(
            """
            #!/bin/sh
            case "$1 $3" in
              "set 0") exec \(apus) lab kill \(name) --prefix \(lab.folder.prefix) ;;
              "set 1") exec \(apus) lab power-on \(name) --prefix \(lab.folder.prefix) --no-wait ;;
              get*) if grep -q . \(lab.groups.keeperEntry(.node(name))); then echo power:1; else echo power:0; fi 2>/dev/null ;;
            esac
            """, to: folder + "/power", mode: 0o755)
        let san = lab.keeper(.san)
        // In the SAN's network, but among the host's files: there are the lab's.
        let join = #"echo $$ >"$0" || exit 125; target=$1; shift; exec nsenter --target "$target" --net -- "$@""#
        let simulator = ["ipmi_sim", "-c", folder + "/lan.conf", "-f", folder + "/board.emu", "-s", folder, "-n"]
        return RunningCommand(["sh", "-c", join, lab.groups.systemEntry(.san), String(try san.process())] + simulator, seconds: seconds)
    }

    /// The settings with which the cluster fences this node through its BMC.
    public var fenceDevice: FenceDevice {
        FenceDevice(agent: "fence_ipmilan", options: boardOptions, password: Secret(Self.boardPassword))
    }

    private func write(_ text: String, to path: String, mode: Int = 0o644) throws(LabError) {
        try Files.write(Data((text + "\n").utf8), to: path, mode: mode)
    }
}
