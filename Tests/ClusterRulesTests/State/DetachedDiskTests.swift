import ClusterModel
import ClusterRules
import Testing

@Suite("Deletion of detached disks")
struct DetachedDiskTests {
    @Test("Only a disk that neither the current nor the pending definition includes can be deleted")
    func deletion() throws {
        var vm = ClusterMachine(machine: StateFixture.machine("web", number: 1), owner: StateFixture.id(1), epoch: 1, desired: .running)
        let attached = vm.machine.definition
        let disk = try #require(attached.disks.first).name
        var detached = attached
        detached.disks.removeFirst()
        #expect(vm.obstacle(toDeletingDisk: disk)?.contains("disk.\(disk)=none") == true)
        vm.planned = detached
        #expect(vm.obstacle(toDeletingDisk: disk)?.contains("Restart") == true)
        (vm.machine, vm.planned) = (vm.machine.redefined(as: detached), attached)
        #expect(vm.obstacle(toDeletingDisk: disk)?.contains("disk.\(disk)=none") == true)
        vm.planned = nil
        #expect(vm.obstacle(toDeletingDisk: disk) == nil && vm.withoutLooseRoom.extents[disk] != nil)
        vm.machine = vm.machine.removingDetachedDisk(disk)
        #expect(vm.machine.detached == nil && vm.withoutLooseRoom.extents[disk] == nil)
    }
}
