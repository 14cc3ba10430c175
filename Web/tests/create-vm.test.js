import assert from 'node:assert/strict'
import test from 'node:test'
import { cloudInitProblem, emptyCloudInit } from '../state/cloud-init.js'
import { driverNote, entryForUpload, guestSystems, withDefaults, withEntry } from '../state/guest-systems.js'
import { definitionOf } from '../state/machine-wish.js'
import { securityOf } from '../state/secure-boot.js'
import { nameProblem, unusedImageName } from '../words/names.js'
import { parseQuantity, sizeText } from '../words/quantities.js'

const environment = { name: 'vm1', hasDrivers: false, hasNetwork: true, freeMiB: 65_536 }
const hardware = { bridges: ['br0'], machineTypes: ['pc-q35-7.2'] }
const definition = (edits, facts) => definitionOf(withDefaults(edits, { ...environment, ...facts }), hardware)
const devices = ({ disks, interfaces }) => [disks[0].bus, interfaces[0].model]
const enter = (...parts) => parts.reduce((edits, part) => {
  const shown = withDefaults(edits, environment)
  return withEntry(edits, shown, typeof part === 'function' ? part(shown) : part)
}, {})

test('each operating system gets its firmware, Secure Boot and TPM', () => {
  const summary = system => {
    const vm = definition({ system })
    return [vm.guest, Object.keys(vm.firmware)[0], ...Object.values(securityOf(vm))]
  }
  assert.deepEqual(Object.keys(guestSystems).map(summary), [
    [undefined, 'bios', false, false], ['windows', 'uefi', true, true], ['windows', 'uefi', true, true], ['windows', 'uefi', true, false],
    [undefined, 'bios', false, false],
  ])
})

test('Windows gets virtio only if Windows Setup can load the drivers', () => {
  const setup = { system: 'windows-11', cdrom: 'win11' }
  assert.deepEqual(devices(definition(setup)), ['sata', 'e1000e'])
  assert.match(driverNote(withDefaults(setup, environment), false), /Switch to virtio.*upload virtio-win/)
  assert.deepEqual(devices(definition(setup, { hasDrivers: true })), [undefined, undefined])
  assert.deepEqual(devices(definition({ ...setup, image: 'installed' }, { hasDrivers: true })), ['sata', 'e1000e'])
  assert.deepEqual(devices(definition({})), [undefined, undefined])
})

test('another operating system keeps the sizes, and resets the firmware and the device models', () => {
  const resize = ({ disks }) => ({ disks: [{ ...disks[0], size: 100 }] })
  const useVirtio = ({ disks }) => ({ disks: [{ ...disks[0], bus: undefined }] })
  const edits = enter({ system: 'windows-11' }, { cdrom: 'win11' }, resize)
  assert.deepEqual(devices(definition(edits, { hasDrivers: true })), [undefined, undefined])
  const own = enter({ system: 'windows-11' }, { cdrom: 'win11' }, useVirtio)
  assert.deepEqual(devices(definition(own)), [undefined, 'e1000e'])
  assert.match(driverNote(withDefaults(own, environment), false), /no driver for this disk/)
  const linux = definition(enter({ system: 'windows-11' }, resize, useVirtio, { firmware: 'uefi', memory: 8 }, { system: 'linux' }))
  assert.deepEqual([linux.disks[0].byteCount, linux.memoryMiB, linux.firmware, ...devices(linux)], [100 * 2 ** 30, 8192, { bios: {} }, undefined, undefined])
})

test('the defaults fit a small host and a host without a network', () => {
  assert.deepEqual([3000, 1500, 700, 0].map(freeMiB => definition({}, { freeMiB }).memoryMiB), [2048, 1024, 512, 2048])
  assert.equal(definition({ system: 'windows-11' }, { freeMiB: 700 }).memoryMiB, 4096)
  assert.deepEqual(definition({}, { hasNetwork: false }).interfaces, [])
})

test('an upload gets a valid, unused name, and its place in the form', () => {
  const images = []
  for (const file of [...Array(12).fill(`${'Win11-'.repeat(30)}.ISO`), '名前.iso', '名前.iso']) {
    const name = unusedImageName(file, images)
    assert.equal(nameProblem(name, images), undefined, name)
    images.push({ name: `id-${images.length}`, displayName: name })
  }
  assert.deepEqual([entryForUpload('a.ISO', 'a'), entryForUpload('a.qcow2', 'a'), entryForUpload('virtio-win.iso', 'virtio-win')],
    [{ cdrom: 'a' }, { image: 'a' }, {}])
})

test('a password needs an account, and is never part of a definition', () => {
  const cloudInit = { ...emptyCloudInit, user: 'anna', password: 'secret', passwordHash: '$6$hash' }
  assert.match(cloudInitProblem({ ...cloudInit, user: '' }), /guest account/)
  assert.equal(cloudInitProblem({ ...cloudInit, user: '' }, { cloudInit: { user: 'ben' } }), undefined)
  const vm = definition({ image: 'debian', cloudInit })
  assert.equal(vm.cloudInit.passwordHash, '$6$hash')
  assert.doesNotMatch(JSON.stringify(vm), /secret/)
  assert.equal(definition({ system: 'windows-server', image: 'server', cloudInit }).cloudInit, undefined)
})

test('a size is shown in a whole unit, and is read back unchanged', () => {
  assert.deepEqual([0.015625, 0.125, 1.5, 2, 4096].map(sizeText), ['16 MiB', '128 MiB', '1536 MiB', '2 GiB', '4 TiB'])
  for (let mebibytes = 1; mebibytes < 2 ** 26; mebibytes = mebibytes * 2 + Number(mebibytes % 7 === 4)) {
    for (const size of [mebibytes / 1024, mebibytes]) assert.equal(parseQuantity(sizeText(size), 'GiB'), size)
  }
})
