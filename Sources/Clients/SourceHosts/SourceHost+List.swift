extension SourceHost {
    /// A VM in the list of a host.
    public struct Entry: Hashable, Sendable {
        /// What ``SourceVM`` takes as its name: the libvirt name or the Proxmox VE ID.
        public var id: String
        public var name: String
        public var state: SourceVM.State
        public var vcpus: Int?
        public var memoryMiB: Int?
    }

    /// Lists the VMs of the host by name. It changes nothing on the host.
    public func list() async throws(SourceError) -> [Entry] {
        let records = try await run(Self.listScript).records.filter { $0.kind == "vm" }
        let entries: [Entry] = records.map { record in
            Entry(
                id: record.text(0), name: record.text(1), state: SourceVM.State(rawValue: record.text(2)) ?? .running,
                vcpus: Int(record.text(3)), memoryMiB: Int(record.text(4)))
        }
        return entries.sorted { $0.name < $1.name }
    }

    private static let listScript = #"""
        value() { printf '%s\n' "$info" | sed -n "s/^$1: *//p"; }
        number() { found=$(value "$1" | tr -cd 0-9); echo "${found:-$2}"; }
        if [ -d /etc/pve/qemu-server ]; then
          states=$(qm list) || exit 1
          for file in /etc/pve/qemu-server/*.conf; do
            [ -e "$file" ] || continue
            id=$(basename "$file" .conf) info=$(sed '/^\[/,$d' "$file") state=running
            printf '%s\n' "$states" | grep -q "^ *$id .* stopped  *[0-9]" && state=off
            [ "$(value lock)" = suspended ] && state=suspended
            name=$(value name)
            record vm "$id" "${name:-$id}" $state "$(number vcpus $(($(number cores 1) * $(number sockets 1))))" "$(number memory 512)"
          done
        elif command -v virsh >/dev/null; then
          ids=$(virsh list --all --uuid) || exit 1
          for id in $ids; do
            info=$(virsh dominfo "$id") || continue
            state=running name=$(value Name)
            [ "$(value State)" = "shut off" ] && state=off
            [ "$(value 'Managed save')" = yes ] && state=suspended
            record vm "$name" "$name" $state "$(number 'CPU(s)')" $(($(number 'Max memory' 0) / 1024))
          done
        else
          echo "That host has neither libvirt (virsh) nor Proxmox VE." >&2
          exit 1
        fi
        """#
}
