import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fittingHours } from '../state/axes.js'

test('The usage history opens on a range that has data', () => {
  /** A history with data from `oldest` to `newest` hours ago. */
  const history = (hours, stepSeconds, oldest, newest) => {
    const count = hours * 3600 / stepSeconds
    const values = Array.from({ length: count }, (_, index) => (count - index) * stepSeconds / 3600).map(age => age <= oldest && age > newest ? 0 : -1)
    return { stepSeconds, curves: [{ values }] }
  }
  for (const [oldest, newest, expected] of [[0, 0, 1], [.5, 0, 1], [3, 0, 24], [900, 0, 24], [900, 48, 168], [900, 400, 1440]]) {
    const histories = [history(24, 300, oldest, newest), history(1440, 3600, oldest, newest)]
    assert.equal(fittingHours(histories, [1, 24, 168, 1440]), expected, `${oldest} to ${newest} hours ago`)
  }
})
