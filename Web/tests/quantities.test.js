import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parseQuantity } from '../words/quantities.js'

test('the console and the command line agree on every spelling', () => {
  const tables = JSON.parse(readFileSync(new URL('quantities.json', import.meta.url), 'utf8'))
  for (const [unit, table] of Object.entries(tables)) {
    for (const [text, expected] of Object.entries(table)) assert.equal(parseQuantity(text, unit), expected ?? NaN, `${text} in ${unit}`)
  }
})

test('a number without a unit has the unit of its field', () => {
  assert.equal(parseQuantity('0.3', 'GiB'), 0.3)
  assert.equal(parseQuantity('512M', 'GiB'), 0.5)
  assert.equal(parseQuantity('2d', 'hours'), 48)
  assert.equal(parseQuantity('90min', 'hours'), NaN)
  assert.equal(parseQuantity('100kB/s', 'fractional Mbit/s'), 0.8)
})
