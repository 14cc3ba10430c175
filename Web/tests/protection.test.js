import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyCluster, fold } from '../state/cluster.js'
import { impactOf, needsAttention, problemsOfVolume, protectionOf } from '../state/protection.js'
import { inactiveReason, machineCondition, nodeCondition } from '../words/conditions.js'
import { impactCondition, protectionDetails, protectionSummary, reportCondition, verdictOf } from '../words/protection.js'

Object.assign(globalThis, { React: {}, addEventListener: () => {} })
const { complaints, complaintsOf, notices } = await import('../state/complaints.js')
const { expectedDowntime } = await import('../state/prediction.js')

const vm = (name, more) => ({ owner: 'n1', state: 'running', machine: { definition: { name } }, ...more })
const clusterWith = protection => fold(emptyCluster, {
  cluster: { protection, nodes: [1, 2].map(id => ({ id, name: `n${id}`, isPresent: true, state: 'up' })) },
})
const report = problems => ({ verdict: 'ok', summary: '', problems, nodes: [], machines: [] })
const summary = (failover, backup, replica) =>
  protectionSummary({ failover: { state: failover }, backup: { state: backup }, replica: { state: replica } })

test('A missing report or entry is unknown', () => {
  assert.equal(reportCondition(undefined).tone, 'unknown')
  for (const cluster of [emptyCluster, clusterWith(undefined), clusterWith(report([]))]) {
    assert.equal(protectionSummary(protectionOf(vm('web1'), cluster)).tone, 'unknown')
    assert.equal(impactCondition(impactOf('n1', cluster)).tone, 'unknown')
  }
})

test('A VM is green only if it has a protection and all of its protections work', () => {
  const states = ['protected', 'unprotected', 'pending', 'unknown', 'off']
  for (const all of states.flatMap(a => states.flatMap(b => states.map(c => [a, b, c])))) {
    const works = all.includes('protected') && all.every(state => state === 'protected' || state === 'off')
    assert.equal(summary(...all).tone === 'good', works, all.join())
  }
  assert.equal(summary('protected', 'protected', 'off').word, 'Failover, backup')
  assert.equal(summary('unknown', 'unprotected', 'off').word, 'Backup at risk')
  assert.equal(summary('unprotected', 'unprotected', 'off').word, 'No failover')
})

test('A storage fault degrades the standby node, and flags the VMs of the healthy node', () => {
  const cluster = clusterWith(report([
    { kind: 'failover', severity: 'critical', node: 'n1', machines: ['web1'] }, { kind: 'storage', severity: 'warning', node: 'n2', machines: [] },
  ]))
  assert.deepEqual(['n1', 'n2'].map(name => nodeCondition({ name, facts: {} }, cluster).word), ['Up', 'Degraded'])
  assert.deepEqual(['web1', 'web2'].map(name => needsAttention(vm(name), cluster)), [true, false])
})

test('The age of a copy is never negative', () => {
  const newestAt = '2026-01-01T10:00:00Z'
  assert.equal(protectionDetails('backup', { newestAt }, Date.parse(newestAt) + 7_200_000), 'The newest good backup is 2 h old.')
  assert.equal(protectionDetails('replica', { newestAt }, Date.parse(newestAt) - 5000), 'The newest recovery point is 1 s old.')
})

test('A VM that cannot be queried is not called stopped', () => {
  const isolated = vm('web1', { state: 'unknown', ownerState: 'isolated' })
  assert.equal(machineCondition(isolated).word, 'Isolated')
  assert.equal(inactiveReason(isolated), 'n1 is isolated.')
  assert.equal(inactiveReason(vm('web1', { state: 'unknown' })), 'The state of the VM is unknown.')
})

test('One cause is one banner with the tone of its worst effect, and counts once in the top bar', () => {
  const cause = { kind: 'quorum', severity: 'warning', message: 'No witness.', remedy: 'Set one.', machines: [], id: 'quorum-1' }
  const effect = { kind: 'failover', severity: 'critical', message: 'No failover. No quorum.', remedy: 'Set one.', machines: ['a'], causedBy: cause.id }
  const protection = { ...report([effect, cause]), verdict: 'critical', summary: '1 problem needs attention.' }
  const banners = complaints(clusterWith(protection))
  assert.deepEqual(banners.map(({ tone, effects, warningID }) => [tone, effects, warningID]), [['bad', ['No failover.'], undefined]])
  assert.deepEqual(verdictOf(protection, banners), { sign: 'bad', tone: 'bad', word: 'No witness. 1 problem needs attention.' })
  assert.deepEqual(complaintsOf([effect]).map(({ what }) => what), [effect.message])
})

test('A notice is listed apart from the problems, and leaves the top bar green', () => {
  const notice = { kind: 'backup', severity: 'warning', message: 'No backup.', remedy: '', machines: [], id: 'backup-1', canAcknowledge: true }
  const protection = { ...report([]), summary: '1 notice needs review.', notices: [notice] }
  const cluster = clusterWith(protection)
  assert.deepEqual(notices(cluster).map(({ tone, warningID }) => [tone, warningID]), [['quiet', notice.id]])
  assert.deepEqual(verdictOf(protection, complaints(cluster)), { sign: 'good', tone: 'good', word: protection.summary })
})

test('A SAN outage is one banner that links its volume, and the console adds none for the paused VM', () => {
  const outage = { kind: 'storage', severity: 'critical', message: 'No node can reach csv1. 1 VM is paused.', machines: ['pg1'], volumes: ['csv1'], id: 'a' }
  const effect = { kind: 'vm', severity: 'critical', message: 'pg1 is paused.', machines: ['pg1'], causedBy: 'a' }
  const cluster = fold(emptyCluster, {
    cluster: { protection: report([outage, effect, effect]), nodes: [], otherWarnings: ['Slow.'] }, machines: [vm('pg1', { state: 'io-error' })],
  })
  assert.deepEqual(complaints(cluster).map(({ what, effects, to }) => [what, effects, to]), [[outage.message, [effect.message], '#/storage/csv1']])
  assert.deepEqual(['csv1', 'csv2'].map(label => problemsOfVolume(label, cluster)), [[outage], []])
})

test('The top bar does not repeat a problem that the summary names', () => {
  const summary = 'n1 has no quorum. 1 problem needs attention.'
  assert.equal(verdictOf({ ...report([]), summary }, [{ what: 'n1 has no quorum. Start n2.' }]).word, summary)
})

test('A delayed report is unknown, even if it found no problems', () => {
  assert.equal(verdictOf(report([]), [], true).tone, 'unknown')
})

test('The expected downtime of a live migration is never above its limit', () => {
  const downtime = (kind, predictedBlackoutMilliseconds) =>
    expectedDowntime({ kind, maxBlackoutMilliseconds: 300 }, { predictedBlackoutMilliseconds, elapsedMilliseconds: 1000 })
  assert.deepEqual([downtime('live', 22_000), downtime('live', 40), downtime('quick', 22_000), downtime('live')], [300, 40, 23_000, undefined])
})
