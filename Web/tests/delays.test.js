import assert from 'node:assert/strict'
import { test } from 'node:test'
import { delayOf, emptyCluster, fold, isLoaded } from '../state/cluster.js'
import { delayText } from '../words/delays.js'

const delay = (source, ageSeconds) => ({ source, ageSeconds })
const first = fold(emptyCluster, { cluster: { nodes: [] }, nodes: [], machines: [], disks: [{ id: 'a' }], delayed: [delay('machines', 3), delay('disks', 75)] })

test('A source that is empty and delayed in the first line is not loaded, and a source with old data is', () => {
  assert.deepEqual(['machines', 'disks', 'nodes'].map(source => isLoaded(first, source)), [false, true, true])
  assert.equal(isLoaded(emptyCluster, 'nodes'), false)
  assert.deepEqual(delayText(first), {
    headline: 'Some data is out of date: VMs and Storage.', details: 'VMs: No data for 3 s. Storage: Last updated 1 min 15 s ago.',
  })
})

test('A source is loaded by its data or by the end of its delay, and stays loaded', () => {
  assert.equal(isLoaded(fold(first, { tasks: [] }), 'machines'), false)
  assert.equal(isLoaded(fold(first, { machines: [{ machine: { definition: { name: 'web1' } } }] }), 'machines'), true)
  const current = fold(first, { delayed: [] })
  assert.equal(isLoaded(current, 'machines'), true)
  assert.equal(isLoaded(fold(current, { delayed: [delay('machines', 9)] }), 'machines'), true)
})

test('The delays stay until a line replaces them', () => {
  assert.equal(delayOf(fold(first, { tasks: [] }), 'disks'), 75)
  assert.equal(delayOf(fold(first, { delayed: [delay('machines', 4)] }), 'disks'), undefined)
})
