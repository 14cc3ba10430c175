import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ahead } from '../words/times.js'

// What these modules look for in a browser when they are loaded.
Object.assign(globalThis, { React: {}, addEventListener: () => {} })
const { pieces } = await import('../parts/curve.js')

test('A forecast is no more precise than its distance allows', () => {
  const now = Date.parse('2026-12-01T12:00:00Z')
  const after = days => new Date(now + days * 864e5).toISOString()
  assert.deepEqual([.2, 1, 12, 20, 59, 90].map(days => ahead(after(days), now)),
    ['today', 'in 1 day', 'in 12 days', 'in 3 weeks', 'in 8 weeks', 'in 3 months'])
})

test('A curve has gaps where nothing was measured', () => {
  assert.deepEqual(pieces([undefined, 1, 2, undefined, 0]), [{ start: 1, values: [1, 2] }, { start: 4, values: [0] }])
})
