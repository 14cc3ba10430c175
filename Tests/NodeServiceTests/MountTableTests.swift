import Testing
import VMBackup

@Suite("Local and shared file systems")
struct MountTableTests {
    private static let table = """
        /dev/sda1 / ext4 rw 0 0
        nas:/export /mnt/nas nfs4 rw 0 0
        /dev/sdb1 /mnt/nas/usb xfs rw 0 0
        //nas/share /mnt/my\\040share cifs rw 0 0
        """

    @Test(arguments: [
        ("/mnt/nas", false), ("/mnt/nas/apus", false), ("/mnt/nas2/apus", true), ("/mnt/nas/usb/apus", true), ("/mnt/my share/apus", false),
        ("rest:https://nas/apus", false),
    ])
    func isLocal(location: String, expected: Bool) { #expect(MountTable.isLocal(location, in: Self.table) == expected) }
}
