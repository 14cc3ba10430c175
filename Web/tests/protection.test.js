import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyCluster, fold } from '../state/cluster.js'
import { impactOf, needsAttention, protectionOf } from '../state/protection.js'
import { inactiveReason, machineCondition, nodeCondition } from '../words/conditions.js'
import { impactCondition, protectionDetails, protectionSummary, reportCondition } from '../words/protection.js'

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
