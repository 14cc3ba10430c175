import assert from 'node:assert/strict'
import { test } from 'node:test'
import { filterIn, localTime, noFilter, queryOf, searchOf } from '../state/log-filter.js'
import { allAuditRecords, allEvents, withNewest } from '../state/log-pages.js'
import { causeOf, changeText, leadingChanges } from '../words/events.js'

const events = (...ids) => ids.map(id => ({ id }))

test('A filter survives the URL, and invalid values are dropped', () => {
  const filter = { about: 'port 3389 & ?#', object: 'web1', user: 'anna', since: '24h', until: '2027-01-10T06:00:00.000Z', severity: 'error' }
  assert.deepEqual(filterIn(new URLSearchParams(String(queryOf(filter)))), filter)
  assert.deepEqual(filterIn(new URLSearchParams('since=constructor&until=2027-13-45&severity=fatal')), noFilter)
  assert.equal(String(queryOf(noFilter)), '')
})

test('A search has absolute times, and omits empty fields', () => {
  const sent = part => JSON.parse(JSON.stringify(searchOf({ ...noFilter, ...part }, Date.parse('2027-01-10T12:00:00Z'))))
  assert.deepEqual(sent({ about: ' ' }), {})
  assert.deepEqual(sent({ since: '7d', user: ' anna ' }), { since: '2027-01-03T12:00:00.000Z', user: 'anna' })
  assert.deepEqual(sent({ until: '2027-01-10T08:00+02:00' }), { until: '2027-01-10T06:00:00.000Z' })
  assert.equal(localTime(new Date(2027, 6, 1, 23, 59, 59).toISOString()), '2027-07-01T23:59')
})

test('New events join the loaded pages only if there is no gap', () => {
  const known = { events: events(7, 5, 3, 1), isComplete: true }
  assert.deepEqual(withNewest(known, events(9, 7), 2), { events: events(9, 7, 5, 3, 1), isComplete: true })
  assert.deepEqual(withNewest(known, events(12, 11), 2), { events: events(12, 11), isComplete: false })
  assert.deepEqual(withNewest(known, [], 2), { events: [], isComplete: true })
})

test('An export reads each event once', async () => {
  const log = events(9, 8, 6, 5, 2, 1)
  for (const size of [1, 3, 4, 7]) {
    assert.deepEqual(await allEvents(async ({ before = Infinity, limit }) => log.filter(({ id }) => id < before).slice(0, limit), size), log)
  }
})

test('An export reads each audit record once, also if a page ends among records of the same time', async () => {
  const log = [9, 7, 7, 7, 5, 5, 3, 1, 1].map((second, index) => ({ time: new Date(second * 1000).toISOString(), index }))
  const search = async ({ until = 'Z', limit }) => ({ records: log.filter(({ time }) => time <= until).slice(0, limit) })
  for (const size of [4, 5, 9, 10]) assert.deepEqual(await allAuditRecords(search, size), log)
  await assert.rejects(allAuditRecords(search, 3), /Too many records/)
})

test('A change names its old and new value, and a searched change is among the first', () => {
  const changes = [{ setting: 'memory', old: '1 GiB', new: '2 GiB' }, { setting: 'tags', old: 'db' }, { setting: 'key' }, { setting: 'rules', new: 'port 3389' }]
  assert.deepEqual(changes.map(changeText), ['memory: 1 GiB → 2 GiB', 'tags: removed db', 'key: changed', 'rules: added port 3389'])
  assert.deepEqual(leadingChanges(changes, '3389', 2), [changes[3], changes[0]])
  assert.deepEqual(leadingChanges(changes, '3389', 4), changes)
})

test('A cause is omitted only if it says no more than the user', () => {
  const causes = ['requested by anna', 'Requested by anna.', 'Drain of n1, requested by anna']
  assert.deepEqual(causes.map(cause => causeOf({ cause, user: 'anna' })), [undefined, undefined, causes[2]])
  assert.equal(causeOf({ cause: causes[0] }), causes[0])
})
