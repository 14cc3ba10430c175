import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unreadVolumes } from '../state/disks.js'
import { allocatedTo, byRisk, overcommitWarning, selectedVolume, spaceProblem } from '../state/space.js'
import { conditionText, machineCondition, volumeCondition } from '../words/conditions.js'
import { firstToFill } from '../words/space.js'

const gib = 2 ** 30
const volume = (label, free, provisioned, more) => ({
  label, usedPart: 1 - free / 24,
  disk: { byteCount: 24 * gib, freeByteCount: free * gib, allocatedByteCount: (24 - free) * gib, provisionedByteCount: provisioned * gib, ...more },
})
const thin = size => [{ byteCount: size * gib, isThin: true }]

test('Thick disks must fit into the free space, which includes expired VMs', () => {
  const disks = [{ byteCount: 9 * gib }]
  assert.equal(spaceProblem(volume('csv1', 8, 16), disks), 'The disks need 9 GiB, but csv1 has only 8 GiB free.')
  assert.equal(spaceProblem(volume('csv1', 8, 16, { reclaimableByteCount: 2 * gib }), disks), undefined)
  assert.equal(spaceProblem(volume('csv1', 8, 16), thin(64)), undefined)
})

test('The automatic volume has the most free space and is not draining', () => {
  const volumes = [volume('a', 8, 16), volume('b', 12, 12), volume('c', 20, 4, { volumeState: 'draining' })]
  assert.deepEqual(['', 'a', 'x'].map(label => selectedVolume(volumes, label)?.label), ['b', 'a', undefined])
})

test('A disk that overcommits its volume gets a warning with the figures', () => {
  assert.deepEqual(overcommitWarning(volume('csv1', 20, 8), thin(64)), [
    'This overcommits csv1: its disks can grow to 72 GiB, which is 300 % of its 24 GiB. It has 20 GiB free. If it fills up, its VMs are paused.',
  ])
  assert.deepEqual(overcommitWarning(volume('csv1', 20, 8), thin(16)), [])
  assert.deepEqual(overcommitWarning(volume('csv1', 20, 80), thin(0)), [], 'A disk that does not grow needs no space.')
})

test('A forecast ranks before an overcommitted volume, and that before a full one', () => {
  const now = Date.parse('2027-01-01T00:00:00Z')
  const volumes = [volume('full', 1, 23), volume('thin', 20, 64), volume('late', 10, 14), volume('soon', 12, 12), volume('empty', 23, 1)]
  const forecasts = [{ volume: 'late', fullAt: '2027-06-01T00:00:00Z' }, { fullAt: '2027-01-02T00:00:00Z' }, { volume: 'soon', fullAt: '2027-01-22T00:00:00Z' }]
  const ranked = byRisk(volumes, forecasts)
  assert.deepEqual(ranked.map(({ label }) => label), ['soon', 'late', 'thin', 'full', 'empty'])
  assert.equal(firstToFill(ranked, now), 'soon fills up first: it has 12 GiB free, and is full in 3 weeks at its current growth rate.')
  assert.match(firstToFill(ranked.slice(2), now), /^thin can fill up first: it has 20 GiB free, and its thin disks can grow by 60 GiB\./)
  assert.match(firstToFill(ranked.slice(3), now), /^No volume is overcommitted .* The fullest is full: 96 % used, 1 GiB free\.$/)
})

test('The allocation of a disk includes the extents of its growth', () => {
  const machine = { extents: { root: { byteCount: 5 } }, moreExtents: { root: [{ byteCount: 2 }, { byteCount: 1 }] } }
  assert.deepEqual(['root', 'new'].map(name => allocatedTo(machine, name)), [8, 0])
})

test('Old data is shown with its age, and never as healthy', () => {
  const clusterWith = (...problems) => ({ status: { protection: { problems } }, delayed: [], awaited: [] })
  const stale = volume('csv1', 20, 8, { ageSeconds: 75 })
  const texts = [
    volumeCondition(volume('csv1', 20, 8), clusterWith({ severity: 'critical', volumes: ['csv2'] })), volumeCondition(stale, clusterWith()),
    volumeCondition(stale, clusterWith({ severity: 'critical', volumes: ['csv1'] })), machineCondition({ state: 'unknown', ageSeconds: 12, machine: {} }),
  ].map(conditionText)
  assert.deepEqual(texts, ['Online', 'Unknown for 1 min 15 s', 'Unreachable for 1 min 15 s', 'Unknown for 12 s'])
})

test('During a storage outage, the volumes come from the problems, and their age from the delay', () => {
  const status = { protection: { problems: [{ severity: 'critical', volumes: ['csv2', 'csv1'] }, { severity: 'warning' }] } }
  const cluster = { status, delayed: [{ source: 'disks', ageSeconds: 30 }], awaited: ['disks'] }
  assert.deepEqual([unreadVolumes(cluster), unreadVolumes({ ...cluster, awaited: [] })], [['csv1', 'csv2'], []])
  assert.deepEqual([{ label: 'csv1' }, volume('csv3', 20, 8)].map(one => conditionText(volumeCondition(one, cluster))), ['Unreachable', 'Unknown for 30 s'])
})
