import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freeName, vmNameProblem } from '../state/machines.js'
import { imageNameOf, nameProblem } from '../words/names.js'

const cluster = {
  machines: new Map([{ name: 'win11-pc01', displayName: 'WIN11 PC01' }, { name: 'web' }, { name: 'web-2' }]
    .map(definition => [definition.name, { machine: { definition } }])),
}

test('Names are accepted as typed', () => {
  for (const name of ['WIN11-PC02', 'Before patching 2027-01', '名前', '<b>"x"', '𝒜'.repeat(128)]) assert.equal(nameProblem(name, []), undefined, name)
  for (const name of ['a/b', ' a', 'a ', '-a', '...', 'a'.repeat(129)]) assert.ok(nameProblem(name, []), name)
})

test('Names are unique without regard to case, and a VM can change its own spelling', () => {
  for (const name of ['WEB', 'win11 pc01', 'Win11-PC01']) assert.equal(vmNameProblem(name, cluster), 'This name is already in use.', name)
  assert.equal(vmNameProblem('WEB', cluster, 'web'), undefined)
  assert.deepEqual(['Web', 'DB'].map(name => freeName(name, cluster)), ['Web-3', 'DB'])
})

test('An image keeps the name of its file', () => {
  assert.equal(imageNameOf('/srv/Win11_24H2_EnglishInternational_x64.ISO'), 'Win11_24H2_EnglishInternational_x64')
  assert.equal(imageNameOf('/srv/- debian 12.8.img.xz'), 'debian 12.8')
})
