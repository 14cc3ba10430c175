import ClusterModel
import Testing

@Suite("Reading /proc/cpuinfo")
struct HostCPUTests {
    @Test(arguments: [("vmx", "kvm_intel"), ("svm", "kvm_amd"), ("svm_lock", nil)] as [(String, String?)])
    func virtualization(flag: String, module: String?) {
        let cpu = HostCPU(
            cpuinfo: """
                processor\t: 0
                vendor_id\t: GenuineIntel
                vmx flags\t: vnmi ept
                flags\t\t: fpu \(flag) sse2
                address sizes\t: 46 bits physical, 48 bits virtual
                """)
        #expect(cpu.kvmModule == module && cpu.vendor == "GenuineIntel" && cpu.addressBits == 46)
    }

    @Test(arguments: ["", "flags", "flags:", "address sizes: many", ":\n:\n"])
    func unknown(text: String) {
        let cpu = HostCPU(cpuinfo: text)
        #expect(cpu.kvmModule == nil && cpu.vendor == nil && cpu.addressBits == nil)
    }
}
