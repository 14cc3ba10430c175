import ClusterModel
import Testing

@testable import VMProcess

@Test("A guest that has not been queried since a service restart has no disk problem")
func unqueriedGuest() {
    var guest = ObservedGuest(VMName(unchecked: "web"), state: .unknown)
    #expect(guest.problem == nil)
    guest.set(.unknown, note: "QEMU does not respond.")
    #expect(guest.problem == "QEMU does not respond.")
    guest.set(.ioError)
    #expect(guest.problem != nil)
}
