import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyCluster, fold } from '../state/cluster.js'
import { carries, pieces, unreadableName } from '../state/disks.js'
import { lines } from '../state/lines.js'
import { predictedCurve } from '../state/prediction.js'
import { channelOf, firstReceiver, isComplete, keepsSecret, wishOf } from '../state/receiver-wish.js'

const machine = (name, more = {}) => ({ owner: 'n1', state: 'running', machine: { definition: { name, memoryMiB: 1024 } }, ...more })
const event = (id, kind, node) => ({ id, kind, node, time: id, severity: 'information', sentence: kind })
const status = more => ({
  isOpen: true, tolerance: 'Text that the console does not parse.', votesPresent: 3, votesNeeded: 2, votesTotal: 3,
  nodes: [1, 2, 3].map(id => ({ id, name: `n${id}`, votes: 1, isPresent: true, state: 'up' })), ...more,
})

test('A line replaces what it names, and leaves the rest the same value', () => {
  const first = fold(emptyCluster, { machines: [machine('web1'), machine('web2')], events: [event(1, 'node-up')] })
  const second = fold(first, {
    machines: [machine('web2', { state: 'stopped' })], gone: { machines: ['web1'] }, events: [event(2, 'node-up'), event(1, 'node-up')],
  })
  assert.deepEqual([...second.machines.keys()], ['web2'])
  assert.equal(second.machines.get('web2').state, 'stopped')
  assert.equal(second.nodes, first.nodes)
  assert.deepEqual(second.events.map(event => event.id), [2, 1])
})

test('A node that is no member any more is gone', () => {
  const node = name => ({ name, address: '' })
  const both = fold(emptyCluster, { nodes: [node('n1'), node('n9')] })
  assert.deepEqual([...fold(both, { cluster: status() }).nodes.keys()], ['n1'])
})

test('The usage of an unreachable node is discarded', () => {
  const measured = fold(emptyCluster, { cluster: status(), load: [{ node: 'n1' }, { node: 'n2' }] })
  const nodes = status().nodes.map(node => ({ ...node, isPresent: node.name !== 'n2' }))
  assert.deepEqual([...fold(measured, { cluster: status({ nodes }) }).load.keys()], ['n1'])
})

test('A volume is its extents and the room between', () => {
  const extent = (name, byteOffset, byteCount) => ({ name, extent: { byteOffset, byteCount } })
  const found = pieces({ byteCount: 100, extents: [extent('b/data', 50, 20), extent('a/system', 10, 20)] })
  assert.deepEqual(found.map(piece => [piece.name, piece.byteOffset, piece.byteCount]),
    [[undefined, 0, 10], ['a/system', 10, 20], [undefined, 30, 20], ['b/data', 50, 20], [undefined, 70, 30]])
})

test('Each pass sends what changed during the one before', () => {
  const plan = { memoryBytes: 1000, linkBytesPerSecond: 100, dirtyBytesPerSecond: 50, predictedPasses: 3, order: { kind: 'live' } }
  const curve = predictedCurve(plan)
  assert.deepEqual(curve.map(point => [point.seconds, point.bytes]), [[0, 1000], [10, 0], [10, 500], [15, 0], [15, 250], [17.5, 0]])
})

test('Values come one a line, however the bytes are cut', async () => {
  const body = new ReadableStream({
    start(stream) {
      for (const part of ['{"a":', '1}\n\n{"a"', ':2}\n']) stream.enqueue(new TextEncoder().encode(part))
      stream.close()
    },
  })
  const found = []
  for await (const value of lines(new Response(body))) found.push(value.a)
  assert.deepEqual(found, [1, 2])
})

test('A receiver of mail is written as it is read, with the usual port unless another one is given', () => {
  const mail = {
    server: 'mail.example.com', port: 587, encryption: 'starttls', sender: 'apus@example.com', recipients: ['a@example.com', 'b@example.com'],
  }
  const wish = wishOf({ name: 'admins', leastSeverity: 'error', channel: { mail } })
  const { user, password, ...written } = channelOf(wish).mail
  assert.deepEqual(written, mail)
  assert.equal(channelOf({ ...wish, encryption: 'tls' }).mail.port, 465)
  assert.equal(channelOf({ ...wish, port: '2525' }).mail.port, 2525)
  assert.equal(isComplete(wish), true)
  assert.equal(isComplete({ ...wish, recipients: ' ' }), false)
})

test('A secret is kept only for the place that it belongs to', () => {
  const receiver = { name: 'ops', leastSeverity: 'warning', channel: { webhook: { url: 'https://example.com/a' } } }
  const wish = { ...firstReceiver, ...wishOf(receiver) }
  assert.equal(keepsSecret(wish, { receiver, hasSecret: true }), true)
  assert.equal(keepsSecret({ ...wish, url: 'https://example.com/b' }, { receiver, hasSecret: true }), false)
  assert.equal(keepsSecret({ ...wish, secret: 'new' }, { receiver, hasSecret: true }), false)
  assert.equal(keepsSecret(wish, { receiver, hasSecret: false }), false)
})

test('an unreadable backend disk shows its label and the cause', () => {
  const disk = { id: 'a', byteCount: 0, backend: { kind: 'ceph' }, content: { damaged: { description: 'volume c1 is unreadable: No key.' } } }
  assert.equal(unreadableName(disk), 'c1')
  assert.equal(carries(disk), 'Volume c1 is unreadable: No key.')
  assert.equal(unreadableName({ ...disk, byteCount: 512 }), undefined)
})
