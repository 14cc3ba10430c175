import ClusterModel

extension DeployRequest: Described {
    public static var notes: [String: Note] {
        [
            "vms": "1 to 500 VMs. If a creation fails or is canceled, the VMs before it remain.",
            "user": "Account for the SSH keys and the password. Absent settings come from the template.",
            "passwordHash": "Password hash in crypt(5) format.",
            "sshKeys": "Public SSH keys for all VMs, in addition to those of the template.",
            "userData": "Replaces the user data of the template.",
            "gateways": "Default gateways for static addresses, at most one for each IP version.",
            "network": "Connection of the first adapter: a bridge, or network:NAME.",
            "diskByteCount": "Size of the first disk. It cannot be smaller than in the template.",
            "tags": "Replaces the tags of the template.",
            "volume": "Volume label. Absent for the volume with the most free space.",
            "start": "Start each VM after its creation.",
        ]
    }
}

extension DeployedVM: Described {
    public static var notes: [String: Note] {
        [
            "name": "VM name and host name.",
            "addresses": "Static addresses of the first adapter, such as 192.0.2.11/24. Absent for DHCP.",
            "sshKeys": "Additional public SSH keys for this VM.",
        ]
    }
}
