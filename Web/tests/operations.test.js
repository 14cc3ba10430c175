import assert from 'node:assert/strict'
import { test } from 'node:test'
import { axisTop, timeTicks } from '../state/axes.js'
import { planSummary, withoutPlan } from '../state/backup-summary.js'
import { guestAddresses } from '../state/machines.js'
import { readinessLabel } from '../words/policy.js'

const mac = '52:54:00:00:00:01'
const definition = {
  name: 'web', memoryMiB: 1024, vcpus: 1, firmware: { bios: {} }, onCrash: 'stop',
  disks: [{ name: 'root', byteCount: 2 ** 30, iopsLimit: 500, bytesPerSecondLimit: 50 * 2 ** 20 }], interfaces: [{ name: 'lan', bridge: 'br0', mac }],
}

test('The VM list shows only the addresses of the VM adapters', () => {
  const guest = { interfaces: [{ name: 'docker0', addresses: ['172.17.0.1/16'] }, { name: 'eth0', mac, addresses: ['192.0.2.7/24'] }] }
  assert.deepEqual(guestAddresses({ guest, machine: { definition } }), ['192.0.2.7'])
})

test('Axes are round, and every time range has three to five ticks', () => {
  assert.equal(axisTop(3 * 2 ** 40, 'binary'), 4 * 2 ** 40)
  assert.equal(axisTop(310e6 / 8, 'bits'), 500e6 / 8)
  for (const hours of [1, 24, 168, 1440]) {
    for (let start = 18e11; start < 18e11 + 365 * 864e5; start += 1009 * 300_000) {
      const { length } = timeTicks(start, start + hours * 36e5)
      assert.ok(length >= 3 && length <= 5, `${length} ticks in ${hours} h from ${start}`)
    }
  }
})

test('The dashboard does not show a plan with a failure as healthy', () => {
  const plan = { run: { endedAt: '2027-01-01T01:00:00Z' }, machines: [{ name: 'web' }] }
  assert.equal(planSummary(plan).tone, 'good')
  for (const failure of [{ isLate: true }, { problem: 'Full.' }, { verificationProblem: 'No boot.' }]) {
    assert.equal(planSummary({ ...plan, machines: [failure] }).tone, 'bad')
  }
  assert.equal(planSummary({ ...plan, repository: { findings: 'Damaged.' } }).tone, 'bad')
  assert.deepEqual(withoutPlan(['sql', 'web'], [plan]), ['sql'])
})

test('Readiness settings have labels', () => {
  assert.deepEqual(['agent', 'port:389', '120s'].map(readinessLabel), ['The guest agent responds', 'TCP port 389 is open', '120 s have passed'])
})
