public import Foundation

extension SourceVM {
    /// The configuration and the disks of a VM, as its host reports them.
    public struct Description: Sendable {
        /// The path of the configuration in ``files``.
        public var path: String
        public var state: State
        public var files: Files
        /// What the administrator should know before a warm import.
        public var warnings: [String] = []
        /// The path in ``files`` of the cloud-init data that Proxmox VE generates for the VM.
        public var cloudInitPath: String { path + ".cloudinit" }
    }

    /// What an import plan needs to know about files on the source host.
    public struct Files: Sendable {
        /// A file or a block device.
        public struct Entry: Sendable {
            /// The same for all paths of one file.
            public var identity: String
            public var byteCount: UInt64
            /// Changes with every write. It is empty if the host cannot detect writes.
            public var change: String
            /// The first bytes.
            public var head: Data
            /// The last bytes.
            public var tail: Data

            /// Stays the same while the disk is unchanged.
            public var stamp: String { "\(byteCount) \(identity) \(change)" }
        }

        /// The files by path.
        public var entries: [String: Entry] = [:]
    }

    /// Reads the configuration and finds the disks. It changes nothing on the host.
    public func describe() async throws(SourceError) -> Description {
        let output = try await host.run(Self.script, argument: name)
        var found = Description(path: "", state: .running, files: Files())
        var configuration = ""
        for record in output.records {
            switch record.kind {
            case "description": (found.path, configuration) = (record.text(0), record.text(1) + "\n")
            case "state": found.state = State(rawValue: record.text(0)) ?? .running
            case "disk":
                found.files.entries[record.text(0)] = Files.Entry(
                    identity: record.text(1), byteCount: UInt64(record.text(2)) ?? 0, change: record.text(3), head: record.data(4),
                    tail: record.data(5))
            default: break
            }
        }
        guard !found.path.isEmpty else {
            throw SourceError(.notFound, "There is no VM \(name) at \(address).\(output.errors.isEmpty ? "" : " " + output.errors)")
        }
        // Replace the names of storage volumes with their paths.
        for record in output.records where record.kind == "place" {
            let (volume, path) = (record.text(0), record.text(1))
            for end in [",", "\n", "/", " "] { configuration = configuration.replacing(volume + end, with: path + end) }
        }
        let bytes = Data(configuration.utf8)
        found.files.entries[found.path] = .init(identity: found.path, byteCount: UInt64(bytes.count), change: "", head: bytes, tail: Data())
        if let data = output.records.first(where: { $0.kind == "cloudinit" })?.data(0) {
            let path = found.cloudInitPath
            found.files.entries[path] = .init(identity: path, byteCount: UInt64(data.count), change: "", head: data, tail: Data())
        }
        return found
    }

    private static let script = #"""
        name=$1
        # The write counters of a block device start again when it is recreated, so they include its sequence number or creation time.
        writes() {
          number=$(printf %d:%d "0x$(stat -Lc %t "$1")" "0x$(stat -Lc %T "$1")")
          device=/sys/dev/block/$number
          [ "$(cat "$device/queue/iostats" 2>/dev/null || cat "$device/../queue/iostats" 2>/dev/null)" = 1 ] || return
          born=$(cat "$device/diskseq" 2>/dev/null || cat "$device/../diskseq" 2>/dev/null || sed -n 's/^I://p' "/run/udev/data/b$number" 2>/dev/null)
          [ -n "$born" ] || return
          set -- $(cat "$device/stat")
          echo "$(cat /proc/sys/kernel/random/boot_id) $born $5 $7 ${12} ${14}"
        }
        disk() {
          [ -e "$1" ] || return 0
          if [ -b "$1" ]; then size=$(blockdev --getsize64 "$1"); change=$(writes "$1")
          else size=$(stat -Lc %s "$1"); change=$(stat -Lc %.9Y "$1"); fi
          [ "$size" -gt 0 ] || return 0
          echo "disk$(fields "$1" "$(stat -Lc %d:%i:%t:%T "$1")" "$size" "$change")" \
            "$(head -c 512 "$1" | base64 -w0)" "$(tail -c 512 "$1" | base64 -w0)"
        }
        if command -v virsh >/dev/null && state=$(virsh domstate "$name" 2>/dev/null); then
          case $state in "shut off"*) state=off ;; *) state=running ;; esac
          virsh dominfo "$name" | grep -q '^Managed save: *yes' && state=suspended
          record state "$state"
          description=$(virsh dumpxml --inactive "$name")
          record description "/$name.xml" "$description"
          virsh domblklist --inactive --details "$name" | sed -n 's/^ *[a-z]*  *\(disk\|lun\)  *[^ ]*  *//p' | while IFS= read -r path; do disk "$path"; done
          printf '%s\n' "$description" | sed -n "s/.*<source pool='\([^']*\)' volume='\([^']*\)'.*/\1 \2/p" | while IFS=' ' read -r pool volume; do
            path=$(virsh vol-path --pool "$pool" "$volume") || continue
            record place "pool='$pool' volume='$volume'" "file='$path'"
            disk "$path"
          done
        elif [ -d /etc/pve/qemu-server ]; then
          file=/etc/pve/qemu-server/$name.conf
          [ -e "$file" ] || file=$(grep -slxF "name: $name" /etc/pve/qemu-server/*.conf)
          [ -n "$file" ] || { echo VMs on that host: $(sed -n 's/^name: *//p' /etc/pve/qemu-server/*.conf | sort -u) >&2; exit 0; }
          id=$(basename -a -s .conf $file)
          case $id in *[!0-9]*) echo "Several VMs on that host are named $name. Specify one of these VM IDs:" $id >&2; exit 1 ;; esac
          case $(qm status "$id") in *stopped) state=off ;; *) state=running ;; esac
          sed '/^\[/,$d' "$file" | grep -q '^lock: *suspended' && state=suspended
          record state "$state"
          # Without a line end behind it, the last line would not be read.
          { cat "$file"; echo; } | sed -n '/^\[/q; s/^\(ide\|sata\|scsi\|virtio\)[0-9]*: *\([^,]*\).*/\2/p' | while IFS= read -r volume; do
            case $volume in
              none | cdrom) continue ;;
              /*) path=$volume ;;
              *)
                path=$(pvesm path "$volume") || continue
                # A network volume, such as an RBD image, has no path.
                case $path in /*) record place ": $volume" ": $path" ;; *) continue ;; esac
                ;;
            esac
            disk "$path"
          done
          record description "$file" "$(cat "$file")"
          # The instance ID and the default DNS settings are not in the configuration.
          if sed '/^\[/,$d' "$file" | grep -Eq '^(ide|sata|scsi)[0-9]+:.*[-:]cloudinit'; then
            record cloudinit "$(qm cloudinit dump "$id" meta; qm cloudinit dump "$id" network)"
          fi
        elif command -v virsh >/dev/null; then
          echo VMs on that host: $(virsh list --all --name) >&2
        else
          echo "That host has neither libvirt (virsh) nor Proxmox." >&2
        fi
        """#
}
