import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nameOf } from '../state/machines.js'
import { addressesOf, matchesAction, matchesLabel, search, searchNameOf } from '../state/search.js'

test('Actions match by label or synonym, in any order of the terms', () => {
  const labels = ['Start', 'Restart…', 'Shut down…', 'Power off…', 'Drain…']
  const cases = {
    'stop dc1': ['Shut down…', 'Power off…'], 'dc1 start': ['Start'], 'reboot dc': ['Restart…'], 'drain dc1': ['Drain…'], 'stop dc2': [],
  }
  for (const [text, expected] of Object.entries(cases)) {
    assert.deepEqual(labels.filter(label => matchesAction(text.split(' '), 'dc1', label)), expected, text)
  }
})

test('Among 1,000 VMs, the exact name or address is the first result', () => {
  const machines = Array.from({ length: 1000 }, (_, index) => {
    const mac = `52:54:00:00:0${index >> 8}:${(index & 255).toString(16).padStart(2, '0')}`
    return {
      machine: { definition: { name: `vm${index}`, interfaces: [{ mac, addresses: [`2001:db8::${index}`] }] } },
      guest: { interfaces: [{ mac, addresses: [`10.0.${index >> 8}.${index & 255}/16`] }] },
    }
  }).reverse()
  const find = text => search(text, machines, nameOf, addressesOf).map(nameOf)
  for (const text of ['vm1', '10.0.0.1', '2001:db8::1', '52:54:00:00:00:01']) assert.equal(find(text)[0], 'vm1', text)
  assert.equal(find('10.0.1.').length, 256)
  assert.deepEqual(find('2001'), [])
})

test('Common terms find actions and pages', () => {
  const labels = ['Add image…', 'Images', 'Create network…', 'Add user…', 'Take snapshot…', 'Restore VM…', 'Restart…']
  const cases = {
    'create network': ['Create network…'], 'add user': ['Add user…'], checkpoint: ['Take snapshot…'], restore: ['Restore VM…'],
    upload: ['Add image…', 'Images'], iso: ['Add image…', 'Images'], image: ['Add image…', 'Images'],
  }
  for (const [text, expected] of Object.entries(cases)) assert.deepEqual(labels.filter(label => matchesLabel(text, label)), expected, text)
})

test('Actions match a VM by its typed name, and by the terms of other products', () => {
  const name = searchNameOf({ machine: { definition: { name: 'win11-pc01', displayName: 'WIN11 PC01' } } })
  const labels = ['Change ISO…', 'Rename…', 'Edit memory…', 'Edit disk system…', 'Add disk…', 'Restart…']
  const cases = {
    'mount iso win11': ['Change ISO…'], 'rename win11': ['Rename…'], 'eject win11-pc01': ['Change ISO…'], 'ram pc01': ['Edit memory…'],
    'grow disk win11': ['Edit disk system…'], 'mount iso web': [],
  }
  for (const [text, expected] of Object.entries(cases)) assert.deepEqual(labels.filter(label => matchesAction(text.split(' '), name, label)), expected, text)
})

test('Matches in a description follow the matches in a name', () => {
  const items = [{ name: 'db1', description: 'For the Shop' }, { name: 'shop' }, { name: 'dns' }]
  assert.deepEqual(search('shop', items, item => item.name, () => [], item => item.description), [items[1], items[0]])
})
