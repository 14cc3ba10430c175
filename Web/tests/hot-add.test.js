import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasValidMaximums, hotAddHints, maximumsOf, sizeFormOf } from '../state/hot-add.js'

const definition = { memoryMiB: 2048, vcpus: 2, maxMemoryMiB: 8192 }
const form = sizeFormOf(definition)

test('An empty hot-add limit is an absent field', () => {
  assert.deepEqual(maximumsOf(form), { maxMemoryMiB: 8192 })
  assert.deepEqual(maximumsOf({ maxMemory: '', maxVcpus: '8' }), { maxVCPUs: 8 })
})

test('A hot-add limit must lie between the size and the maximum', () => {
  const changes = [{}, { memory: 8 }, { memory: 9 }, { maxMemory: '0' }, { maxVcpus: '1' }, { maxVcpus: '241' }]
  assert.deepEqual(changes.map(change => hasValidMaximums({ ...form, ...change })), [true, true, false, false, false, false])
})

test('The hints name only the increases that the running VM accepts', () => {
  const hints = hotAddHints(definition)
  assert.match(hints.memory, /128 MiB up to 8 GiB/)
  assert.equal(hints.vcpus, undefined)
})
