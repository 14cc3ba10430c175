import assert from 'node:assert/strict'
import { test } from 'node:test'
import { matchingChoices, vmChoices } from '../state/choices.js'

const vm = (name, more) => ({ owner: 'n1', machine: { definition: { name, ...more } } })
const choices = vmChoices([vm('web10'), vm('old-web1', { tags: ['shop'] }), vm('web1'), vm('pc-1a2b', { displayName: 'Büro PC' }), vm('web2')])
const found = text => matchingChoices(choices, text).map(({ value }) => value)

test('VMs are sorted by the name that is shown', () => {
  assert.deepEqual(found(' '), ['pc-1a2b', 'old-web1', 'web1', 'web2', 'web10'])
})

test('A search lists the exact name first, and covers labels and notes', () => {
  assert.deepEqual(found('WEB1'), ['web1', 'web10', 'old-web1'])
  assert.deepEqual(found('büro'), ['pc-1a2b'])
  assert.deepEqual(found('shop web'), ['old-web1'])
  assert.deepEqual(found('mail'), [])
})
