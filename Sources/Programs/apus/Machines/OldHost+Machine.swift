import ClusterModel
import Foundation
import VMImport

extension OldHost {
    /// A machine as its host describes it.
    struct Machine: Sendable {
        enum State: String, Sendable {
            case off, running
            /// Its memory is saved, and its disks are as in the middle of its work.
            case asleep
        }
        /// Where its description lies, or would.
        var path: String
        var state: State
        var files: Files
    }

    /// What an import asks of the files there, all of it known beforehand.
    struct Files: SourceFiles, Sendable {
        struct Entry: Sendable {
            var identity: String
            var byteCount: UInt64
            /// Another one whenever something was written; empty where nothing there tells that.
            var change: String
            var head: Data
            var tail: Data

            /// Of two looks at one disk the same as long as it is unchanged.
            var stamp: String { "\(byteCount) \(identity) \(change)" }
        }
        var entries: [String: Entry] = [:]

        func byteCount(of path: String) -> UInt64? { entries[path]?.byteCount }
        func read(_ path: String, at offset: UInt64, count: Int) -> Data {
            guard let entry = entries[path] else { return Data() }
            let start = entry.byteCount - UInt64(entry.tail.count)
            if offset < entry.head.count { return Data(entry.head.dropFirst(Int(offset)).prefix(count)) }
            return offset < start ? Data() : Data(entry.tail.dropFirst(Int(offset - start)).prefix(count))
        }
        func files(below folder: String) -> [String]? { nil }
        func identity(of path: String) -> String { entries[path]?.identity ?? path }
        func cure(for disk: String, at path: String?, beside description: String) -> String {
            let copy = "Copy the disk to this node and specify its path: --disk \(disk)=PATH"
            guard let path, path.hasPrefix("/dev/") else { return copy }
            // Proxmox does that to thick volumes when their machine stops.
            return
                """
                If the disk is a logical volume, it is inactive. Run `lvchange -ay \(shellWord(path))` on the source host, and run the \
                import again. Otherwise: \(copy)
                """
        }
    }

    /// Finds the machine. Nothing is written there.
    func look() async throws(Problem) -> Machine {
        let (output, errors) = try await run(Self.script)
        var found = Machine(path: "", state: .running, files: Files())
        var description = ""
        var places: [(name: String, path: String)] = []
        for line in output.split(separator: "\n") {
            let words = line.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
            func data(_ index: Int) -> Data { words.indices.contains(index) ? Data(base64Encoded: words[index]) ?? Data() : Data() }
            func text(_ index: Int) -> String { String(decoding: data(index), as: UTF8.self) }
            switch words[0] {
            case "description": (found.path, description) = (text(1), text(2))
            case "state": found.state = Machine.State(rawValue: text(1)) ?? .running
            case "place": places.append((text(1), text(2)))
            case "disk" where words.count == 7:
                found.files.entries[text(1)] = .init(
                    identity: words[2], byteCount: UInt64(words[3]) ?? 0, change: text(4), head: data(5), tail: data(6))
            default: break
            }
        }
        guard !found.path.isEmpty else {
            throw Problem("There is no VM \(machine) at \(address).\(errors.isEmpty ? "" : " " + errors)", nil)
        }
        // Volumes of a storage are no paths; the host has said where they lie.
        description += "\n"
        for place in places {
            for end in [",", "\n", "/", " "] { description = description.replacing(place.name + end, with: place.path + end) }
        }
        let bytes = Data(description.utf8)
        found.files.entries[found.path] = .init(identity: found.path, byteCount: UInt64(bytes.count), change: "", head: bytes, tail: Data())
        return found
    }

    /// All values in base64, because names may have spaces.
    private static let script = #"""
        export LC_ALL=C
        name=$1
        say() { kind=$1; shift; printf %s "$kind"; for text; do printf ' %s' "$(printf %s "$text" | base64 -w0)"; done; echo; }
        # The kernel counts what is written to a block device (Documentation/block/stat.rst) from the moment at which it appears, which gives it a
        # number of its own, or has udev note the time.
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
          printf 'disk %s %s %s %s %s %s\n' "$(printf %s "$1" | base64 -w0)" "$(stat -Lc %d:%i:%t:%T "$1")" "$size" \
            "$(printf %s "$change" | base64 -w0)" "$(head -c 512 "$1" | base64 -w0)" "$(tail -c 512 "$1" | base64 -w0)"
        }
        if command -v virsh >/dev/null && state=$(virsh domstate "$name" 2>/dev/null); then
          case $state in "shut off"*) state=off ;; *) state=running ;; esac
          virsh dominfo "$name" | grep -q '^Managed save: *yes' && state=asleep
          say state "$state"
          description=$(virsh dumpxml --inactive "$name")
          say description "/$name.xml" "$description"
          virsh domblklist --inactive --details "$name" | sed -n 's/^ *[a-z]*  *\(disk\|lun\)  *[^ ]*  *//p' | while IFS= read -r path; do disk "$path"; done
          printf '%s\n' "$description" | sed -n "s/.*<source pool='\([^']*\)' volume='\([^']*\)'.*/\1 \2/p" | while IFS=' ' read -r pool volume; do
            path=$(virsh vol-path --pool "$pool" "$volume") || continue
            say place "pool='$pool' volume='$volume'" "file='$path'"
            disk "$path"
          done
        elif [ -d /etc/pve/qemu-server ]; then
          file=/etc/pve/qemu-server/$name.conf
          [ -e "$file" ] || file=$(grep -slxF "name: $name" /etc/pve/qemu-server/*.conf)
          [ -n "$file" ] || { echo VMs on that host: $(sed -n 's/^name: *//p' /etc/pve/qemu-server/*.conf | sort -u) >&2; exit 0; }
          id=$(basename -a -s .conf $file)
          case $id in *[!0-9]*) echo "Several VMs on that host are named $name. Specify one of these VM IDs:" $id >&2; exit 1 ;; esac
          case $(qm status "$id") in *stopped) state=off ;; *) state=running ;; esac
          sed '/^\[/,$d' "$file" | grep -q '^lock: *suspended' && state=asleep
          say state "$state"
          # Without a line end behind it, the last line would not be read.
          { cat "$file"; echo; } | sed -n '/^\[/q; s/^\(ide\|sata\|scsi\|virtio\)[0-9]*: *\([^,]*\).*/\2/p' | while IFS= read -r volume; do
            case $volume in
              none | cdrom) continue ;;
              /*) path=$volume ;;
              *)
                path=$(pvesm path "$volume") || continue
                # What is reached by way of a program, as Ceph's images are, has no path.
                case $path in /*) say place ": $volume" ": $path" ;; *) continue ;; esac
                ;;
            esac
            disk "$path"
          done
          say description "$file" "$(cat "$file")"
        elif command -v virsh >/dev/null; then
          echo VMs on that host: $(virsh list --all --name) >&2
        else
          echo "That host has neither libvirt (virsh) nor Proxmox." >&2
        fi
        """#
}
