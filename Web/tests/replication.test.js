import assert from 'node:assert/strict'
import { test } from 'node:test'
import { selectionOf, typedMappings } from '../state/replication.js'
import { ageText, mappingText, roleText } from '../words/replication.js'

test('edited mappings remove the entries that are no longer listed', () => {
  assert.deepEqual(typedMappings('lan = br1, dmz=br2', { lan: 'br0', old: 'br3' }), { lan: 'br1', dmz: 'br2', old: '' })
  assert.deepEqual(typedMappings(mappingText({ b: 'y', a: 'x' })), { a: 'x', b: 'y' })
  for (const text of ['lan', 'lan=', '=br0', 'a=b=c']) assert.equal(typedMappings(text), undefined)
})

test('a VM named all does not select all VMs', () => {
  assert.deepEqual(['vm:all', 'tag:all', 'all'].map(selectionOf), [{ names: ['all'] }, { tag: 'all' }, { all: true }])
})

test('a stale replica is not shown as merely late', () =>
  assert.equal(roleText({ role: 'replica', site: 'hq', isLate: true, isStale: true }), 'Replica from hq (stale)'))

test('an unknown lag differs from no lag', () => assert.deepEqual([undefined, 0.2, 12.6, 90].map(ageText), ['-', '0 s', '13 s', '1 min 30 s']))
