import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasValidMaximums } from '../state/hot-add.js'
import { formOf, settingsOf, timesOf } from '../state/machine-change.js'

const definition = {
  name: 'web', memoryMiB: 2048, vcpus: 2, maxMemoryMiB: 8192, machineType: 'pc-q35-7.2', firmware: { bios: {} }, onCrash: 'stop', disks: [], interfaces: [],
}
const machine = { state: 'running', machine: { definition } }
const form = formOf(machine)

test('The form keeps, sets and removes maximums', () => {
  assert.deepEqual(settingsOf(form, definition), [])
  assert.deepEqual(settingsOf({ ...form, maxMemory: '', maxVcpus: '8' }, definition), ['maxMemory=none', 'maxVcpus=8'])
})

test('A maximum must lie between the size and the limit', () => {
  const changes = [{}, { memory: 8 }, { memory: 9 }, { maxMemory: '0' }, { maxVcpus: '1' }, { maxVcpus: '241' }]
  assert.deepEqual(changes.map(change => hasValidMaximums({ ...form, ...change })), [true, true, false, false, false, false])
})

test('The hints use the maximums that the VM started with', () => {
  const times = timesOf(machine, { ...form, maxMemory: '64', maxVcpus: '8' })
  assert.match(times.memory, /128 MiB up to 8 GiB/)
  assert.equal(times.vcpus, undefined)
})
