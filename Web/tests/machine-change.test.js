import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withLink } from '../state/adapters.js'
import {
  deviceNameProblem, diskSizeProblem, isSameJSON, nextAdapter, nextDisk, reloaded, withDevice, withFirmware, withGuest, withoutDevice,
} from '../state/machine-change.js'
import { copyOf } from '../state/machine-wish.js'
import { securityOf } from '../state/secure-boot.js'
import { changeCommand, setArguments } from '../state/set-command.js'
import { otherSettings, withSetting } from '../state/settings.js'
import { differences } from '../words/vm-settings.js'

const gib = 2 ** 30
const vm = {
  name: 'web1', displayName: 'WEB1', id: 'A', memoryMiB: 2048, vcpus: 2, cpuModel: 'Nehalem', machineType: 'pc-q35-7.2', firmware: { bios: {} }, vnc: true,
  onCrash: 'restart', disks: [{ name: 'system', byteCount: 20 * gib, bus: 'sata', iopsLimit: 500 }, { name: 'data', byteCount: 5 * gib, port: 3 }],
  interfaces: [{ name: 'lan', bridge: '', network: 'office', vlans: ['10'], mac: '52:54:00:00:00:01', hasMACFilter: true, addresses: ['192.0.2.10'] }],
  boot: ['data', 'cdrom'], cdroms: [{ image: 'debian-12' }], description: 'Sells shoes.', tags: ['shop', 'web'],
}
const windows = { ...vm, guest: 'windows', firmware: { uefi: {} }, secureBootKeys: '2023' }

const setting = (key, type, property = key, more = {}) => ({ key, property, label: key, type, isSettable: true, ...more })
const table = {
  vm: [
    setting('name', 'text'), setting('description', 'prose'), setting('tags', 'word'), setting('memory', 'size', 'memoryMiB'),
    setting('minMemory', 'size', 'minMemoryMiB'), setting('guest', 'choice'), setting('firmware', 'choice'), setting('cdrom', 'word', 'cdroms'),
    setting('boot', 'word'), setting('needsBackup', 'boolean', 'needsBackup', { absentValue: 'true' }), setting('secureBoot', 'boolean'),
    setting('tpm', 'boolean'), setting('secureBootKeys', 'choice'), setting('hugePages', 'boolean', 'hasHugePages', { absentValue: 'false' }),
  ],
  disk: [setting('bus', 'choice', 'bus', { absentValue: 'virtio' }), setting('iops', 'integer', 'iopsLimit'), setting('bandwidth', 'rate', 'bytesPerSecondLimit')],
  adapter: [
    setting('vlans', 'word'), setting('rate', 'rate', 'bitsPerSecondLimit'), setting('macFilter', 'boolean', 'hasMACFilter', { absentValue: 'false' }),
    setting('addresses', 'text', 'addresses', { removalWord: 'any' }),
  ],
}
const argumentsFor = (after, before = vm) => setArguments(table, before, after)

test('An unchanged definition has no command and no pending changes', () => {
  assert.deepEqual([changeCommand(table, vm, { ...vm }), differences(vm, { ...vm })], ['', []])
  assert.ok(isSameJSON({ a: [{ x: 1, y: 2 }], b: undefined }, { a: [{ y: 2, x: 1 }] }))
  assert.ok(!isSameJSON({ boot: ['a', 'b'] }, { boot: ['b', 'a'] }))
})

test('The command has sizes, lists and text in the syntax of the CLI', () => {
  const next = { ...vm, memoryMiB: 4608, minMemoryMiB: 1024, description: "Anna's shop", tags: undefined, cdroms: [{}], needsBackup: false }
  assert.deepEqual(argumentsFor(next), ["description='Anna'\\''s shop'", 'tags=none', 'memory=4608MiB', 'minMemory=1GiB', 'cdrom=empty', 'needsBackup=no'])
  assert.equal(changeCommand(table, vm, { ...vm, name: 'Web 2', displayName: undefined }), "apus vm rename web1 'Web 2'")
  assert.equal(changeCommand(table, vm, { ...vm, displayName: undefined }), 'apus vm rename web1 web1')
})

test('A disk grows, and gets and loses limits', () => {
  const next = withDevice(vm, 'disks', 0, { ...vm.disks[0], byteCount: 40 * gib, iopsLimit: undefined, bytesPerSecondLimit: 50 * 2 ** 20 })
  assert.deepEqual(argumentsFor(next), ['disk.system=40GiB', 'iops.system=none', 'bandwidth.system=50MiB/s'])
  assert.equal(next.disks[1], vm.disks[1])
  assert.deepEqual([10, 20].map(size => diskSizeProblem({ byteCount: size * gib }, vm.disks[0])), ['The disk has 20 GiB and cannot shrink.', undefined])
  assert.equal(diskSizeProblem({ byteCount: 0 }), 'Enter a size.')
})

test('A new disk has the bus of the first disk, and avoids the names of detached disks', () => {
  const disk = nextDisk(vm, [{ name: 'data1' }])
  assert.deepEqual([disk.name, disk.bus], ['data2', 'sata'])
  assert.deepEqual(argumentsFor(withDevice(vm, 'disks', 2, disk)), ['disk.data2=20GiB'])
  assert.deepEqual(argumentsFor(withDevice(vm, 'disks', 2, { ...disk, isThin: true, bus: undefined })), ['disk.data2=20GiB,thin', 'bus.data2=virtio'])
  assert.deepEqual(['', 'data', 'logs'].map(name => deviceNameProblem(name, vm.disks)), ['Enter a name.', 'This name is already in use.', undefined])
})

test('A removed device leaves the boot order', () => {
  const next = withoutDevice(vm, 'disks', 1)
  assert.deepEqual(argumentsFor(next), ['boot=cdrom', 'disk.data=none'])
  const { cdroms, boot } = withoutDevice(next, 'cdroms', 0)
  assert.deepEqual([cdroms, boot, withoutDevice(vm, 'interfaces', 0).interfaces], [undefined, undefined, []])
})

test('An adapter on a bridge has no tagged VLANs, and a new adapter has the MAC filter', () => {
  const moved = { ...withLink(vm.interfaces[0], 'br0'), addresses: undefined, bitsPerSecondLimit: 1e8 }
  assert.deepEqual(argumentsFor(withDevice(vm, 'interfaces', 0, moved)), ['network.lan=br0', 'vlans.lan=none', 'rate.lan=100Mbit/s', 'addresses.lan=any'])
  const added = nextAdapter(vm, 'network:dmz')
  assert.match(added.mac, /^52:54(:[0-9a-f]{2}){4}$/)
  assert.deepEqual(argumentsFor(withDevice(vm, 'interfaces', 1, added)), ['network.net1=network:dmz'])
  assert.deepEqual(argumentsFor(withDevice(vm, 'interfaces', 1, { ...added, hasMACFilter: false })), ['network.net1=network:dmz', 'macFilter.net1=no'])
})

test('Other firmware resets Secure Boot and the TPM, and the previous firmware restores them', () => {
  const basis = { ...windows, tpm: false }
  const bios = withFirmware(basis, 'bios', basis)
  assert.deepEqual([bios.tpm, bios.secureBootKeys, argumentsFor(bios, basis)], [undefined, undefined, ['firmware=bios']])
  assert.ok(isSameJSON(withFirmware(bios, 'uefi', basis), basis))
  assert.deepEqual(argumentsFor({ ...windows, secureBoot: false, secureBootKeys: undefined }, windows), ['secureBoot=no'])
})

test('Another guest type keeps Secure Boot and the TPM', () => {
  const linux = withGuest(windows, undefined, windows)
  assert.deepEqual(securityOf(linux), { secureBoot: true, tpm: true })
  assert.deepEqual(argumentsFor(linux, windows), ['guest=none', 'secureBoot=yes', 'tpm=yes'])
  assert.ok(isSameJSON(withGuest(linux, 'windows', windows), windows))
})

test('A setting without a dialog is edited and compared by its description', () => {
  const [hugePages, ...others] = otherSettings(table, 'vm')
  assert.deepEqual([hugePages.key, others], ['hugePages', []])
  const next = withSetting(vm, hugePages, 'true')
  assert.deepEqual(argumentsFor(next), ['hugePages=yes'])
  assert.deepEqual(differences(vm, next, { table }), [{ what: 'Other settings', is: 'Defaults', becomes: 'hugePages: Yes' }])
  assert.ok(isSameJSON(withSetting(next, hugePages, 'false'), vm))
})

test('Pending changes name only the values that differ', () => {
  const later = { ...withoutDevice(vm, 'cdroms', 0), boot: vm.boot, memoryMiB: 4608, cpuModel: 'EPYC', pciDevices: ['gpu'], cloudInit: { sshKeys: [] } }
  assert.deepEqual(differences(vm, later).map(({ what, is, becomes }) => `${what}: ${becomes}, currently ${is}`), [
    'Memory: 4,608 MiB, currently 2 GiB', 'Processors: Model EPYC, currently Model Nehalem', 'PCI device 1: gpu, currently absent',
    'Boot order: Disk data, Disk system, currently Disk data, CD-ROM, Disk system', 'CD-ROM drive 1: Removed, currently debian-12',
    'cloud-init: New settings, currently absent',
  ])
})

test('A reloaded dialog stays with its device', () => {
  const later = withoutDevice(vm, 'disks', 0)
  assert.deepEqual([0, 1, 2].map(index => reloaded({ editor: 'disk', index, basis: vm }, later)?.index), [undefined, 0, 1])
  assert.equal(reloaded({ editor: 'memory', index: 0, basis: vm, draft: vm }, later).draft, undefined)
})

test('A clone keeps all settings, but not the name, the UUID or the addresses', () => {
  const copy = copyOf({ ...vm, freezesForBackup: false }, 'WEB1-copy')
  assert.deepEqual([copy.name, copy.displayName, copy.freezesForBackup, copy.interfaces[0].addresses], ['WEB1-copy', undefined, false, undefined])
  assert.notEqual(copy.id, vm.id)
  assert.notEqual(copy.interfaces[0].mac, vm.interfaces[0].mac)
  assert.deepEqual([copy.disks, copy.boot, copy.tags], [vm.disks, vm.boot, vm.tags])
})
