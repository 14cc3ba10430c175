import ISCSI
import Testing

struct SessionIdentityTests {
    /// Targets tie registrations to the ISID, so an update must not change it.
    @Test("A stable ISID is the same as in earlier releases")
    func stable() {
        // The FNV-1a hash of "a" is 0xaf63dc4c8601ec8c.
        #expect(ISCSISessionIdentity(stableFor: "a").rawValue == 0x80af_63dc_4c86)
    }

    @Test("Only the ISID formats that a login can send are accepted")
    func formats() {
        for value in [0x0002_3d00_0001, ISCSISessionIdentity().rawValue] {
            #expect(ISCSISessionIdentity(rawValue: value)?.rawValue == value)
        }
        for value: UInt64 in [0x4000_0000_0001, 0x8100_0000_0001, 0xc000_0000_0001, 1 << 48] {
            #expect(ISCSISessionIdentity(rawValue: value) == nil)
        }
    }
}
