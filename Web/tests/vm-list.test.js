import assert from 'node:assert/strict'
import { test } from 'node:test'
import { visibleColumns } from '../state/columns.js'
import { displayNameOf } from '../state/machines.js'
import { tagGroups } from '../state/tags.js'
import { uptime } from '../words/times.js'

test('The tree lists a VM under each of its tags, and untagged VMs last', () => {
  const vm = (name, tags, state = 'running', displayName = undefined) => [name, { state, machine: { definition: { name, displayName, tags } } }]
  const cluster = { machines: new Map([vm('web10', ['web']), vm('old'), vm('web2', ['web', 'shop'], 'io-error', 'WEB2')]) }
  const groups = tagGroups(cluster)
  assert.deepEqual(groups.map(({ tag, vms, faults }) => [tag, vms.map(displayNameOf), faults]),
    [['shop', ['WEB2'], 1], ['web', ['WEB2', 'web10'], 1], ['', ['old'], 0]])
  assert.equal(tagGroups({ ...cluster, load: new Map() }), groups, 'New load figures do not render the tree again.')
})

test('Optional columns are shown by rank while they fit, unless the user has chosen', () => {
  const columns = [
    { title: 'Name', width: '10rem' }, { title: 'CPU', rank: 2, width: '3rem' }, { title: 'IP', rank: 1, width: '7rem' },
    { title: 'Tags', rank: 0, width: '1rem', isEmpty: true }, { title: 'Note' },
  ]
  const titles = (choices, width) => visibleColumns(columns, choices, width).map(({ title }) => title).join()
  assert.deepEqual([titles({}, 30), titles({}, 18), titles({ IP: false }, 18), titles({ CPU: true, Tags: true }, 5)],
    ['Name,CPU,IP,Note', 'Name,IP,Note', 'Name,CPU,Note', 'Name,CPU,Tags,Note'])
})

test('The uptime has one unit', () => {
  assert.deepEqual([-1, 119, 120, 2879, 2880].map(minutes => uptime(minutes * 60_000)), ['0 min', '119 min', '2 h', '47 h', '2 days'])
})
