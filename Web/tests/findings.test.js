import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findingGroups, reasonText } from '../state/findings.js'

const finding = (subject, reason, cure, verdict = 'warning') => ({ verdict, subject, reason, cure })
const shown = results => findingGroups(results)
  .map(({ title, remedies }) => [title, ...remedies.flatMap(({ reasons, remedy }) => [reasons.map(reasonText), remedy])])

test('Each finding names all of its nodes, and appears once with its remedy', () => {
  const services = ['n1', 'n2'].map(node => finding({ node }, 'chrony is not running.', 'Start chrony.'))
  const watchdogs = ['n1', 'n10'].map(node => finding({ node }, `${node} has no watchdog.`, 'Load a driver.'))
  assert.deepEqual(shown([
    { title: 'Services', findings: [...services, finding({ node: 'n3' }, 'OK.', undefined, 'pass')] },
    { title: 'Watchdog', findings: watchdogs },
    { title: 'Services', findings: services },
    { title: 'MTU', findings: [finding({ node: 'n1', peer: 'n10' }, 'n10 drops large frames.', undefined, 'failure')] },
  ]), [
    ['MTU', ['n1 to n10: n10 drops large frames.'], undefined],
    ['Services', ['n1 and n2: chrony is not running.'], 'Start chrony.'],
    ['Watchdog', ['n1 has no watchdog.', 'n10 has no watchdog.'], 'Load a driver.'],
  ])
})

test('A test is listed once, with each of its remedies', () => {
  assert.deepEqual(shown([{ title: 'Disks', findings: [finding({ disk: 'LUN 1' }, 'Slow.', 'A'), finding({}, 'Slow.', 'B')] }]),
    [['Disks', ['LUN 1: Slow.'], 'A', ['Slow.'], 'B']])
})
