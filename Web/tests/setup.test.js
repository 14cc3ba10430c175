import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasOneNode, hidesQuorum, nodeOfToken, proposedWitness } from '../state/setup.js'

const disk = (lun, mebibytes, more) => ({ id: `d${lun}`, lun, byteCount: mebibytes * 2 ** 20, content: { empty: {} }, ...more })

test('only a small empty LUN is proposed as the witness', () => {
  const unsuitable = [disk(1, 4096), disk(2, 32), disk(3, 64, { backend: { kind: 'ceph' } }), disk(4, 64, { content: { foreign: {} } })]
  assert.equal(proposedWitness(unsuitable), undefined)
  assert.equal(proposedWitness([...unsuitable, disk(5, 512), disk(7, 64), disk(6, 64)]), 'disk:d6')
})

test('quorum is hidden only on a working single node without a witness', () => {
  const status = { nodes: [{}], isOpen: true }
  assert.equal(hidesQuorum({ status }), true)
  for (const change of [{ witness: {} }, { isOpen: false }, { nodes: [{}, {}] }]) assert.equal(hidesQuorum({ status: { ...status, ...change } }), false)
  assert.equal(hasOneNode({}), false)
})

test('a join token names its node', () => {
  const token = 'apus1aaagwsosaanzibgaaabaeaabaibqibiga4eascqlbqgq4dyqcejbgfavcylrqgi2dmob2hq7eaqseizeeutcokbjfivsyljof5xdfywvndna'
  assert.equal(nodeOfToken(token), 'n2')
  assert.equal(nodeOfToken(token.toUpperCase()), 'n2')
  for (const text of ['', 'apus1', 'apus1<b>', token.slice(0, 60)]) assert.equal(nodeOfToken(text), undefined)
})
