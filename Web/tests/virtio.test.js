import assert from 'node:assert/strict'
import { test } from 'node:test'
import { driverDisk, emulatedDevices, lacksVirtioDisk, withVirtio } from '../state/virtio.js'

const imported = {
  disks: [{ name: 'root', bus: 'sata', iopsLimit: 500 }, { name: 'data', bus: 'virtio-scsi' }],
  interfaces: [{ name: 'net0', mac: '00:50:56:00:00:01', model: 'vmxnet3' }, { name: 'net1' }],
}

test('the switch to virtio changes only the emulated devices', () => {
  assert.deepEqual(emulatedDevices(imported), ['root (sata)', 'net0 (vmxnet3)'])
  assert.deepEqual(JSON.parse(JSON.stringify(withVirtio(imported))), {
    disks: [{ name: 'root', iopsLimit: 500 }, { name: 'data', bus: 'virtio-scsi' }],
    interfaces: [{ name: 'net0', mac: '00:50:56:00:00:01' }, { name: 'net1' }],
  })
})

test('only a virtio-blk disk prepares Windows for the switch', () => {
  assert.equal(lacksVirtioDisk(imported), true)
  assert.equal(lacksVirtioDisk({ disks: [...imported.disks, driverDisk] }), false)
  assert.equal(lacksVirtioDisk({ disks: imported.disks.slice(1) }), false)
})
