import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { ComplaintList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { Sign } from '../parts/sign.js'
import { TestBoard } from '../parts/tests.js'
import { route, useFollowed } from '../state/calls.js'
import { verdicts } from '../words/conditions.js'
import { counted } from '../words/numbers.js'
import { duration } from '../words/times.js'

/**
 * A validation while it goes on, and after.
 * @param {string | undefined} id
 * @returns {Followed<ValidationStatus>}
 */
export const useValidation = id => useFollowed(id && `${route('validations', id)}/events`, run => run.phase === 'ended')

/** @param {{ run?: ValidationStatus, problem?: string }} props */
export function ValidationProgress({ run, problem }) {
  if (!run) return h('p.quiet', linked(problem) ?? 'Collecting information from the nodes…')
  const done = run.tests.filter(test => test.verdict).length
  const underWay = run.tests.filter(test => test.state === 'running')
  const found = complaintsOf(run)
  return together(
    h('p.progress',
      h('b', run.phase === 'cleaning-up' ? 'Cleaning up' : `${done} of ${run.tests.length} tests`),
      h(Bar, { part: run.tests.length ? done / run.tests.length : 0, label: 'Tests completed', isMoving: true, isWide: true }),
      h('span.quiet', duration(Math.max(1000, run.elapsedMilliseconds)))),
    h(TestBoard, { tests: run.tests }),
    underWay.length > 0 && h('h3', 'In progress'),
    h('ul.under-way', underWay.map(test => h('li', { key: test.id },
      h(Sign, { name: 'moving', tone: 'moving' }), h('span', test.title),
      h(Bar, { part: test.steps ? test.finishedSteps / test.steps : 0, label: test.title, isMoving: true }),
      h('span.quiet', test.steps > 1 && `${test.finishedSteps} of ${test.steps} steps`)))),
    found.length > 0 && h('h3', 'Findings so far'),
    h(ComplaintList, { items: found }))
}

/**
 * How it ended, and what to do.
 * @param {{ run: ValidationStatus }} props
 */
export function ValidationVerdict({ run }) {
  const is = verdicts[run.verdict ?? 'cancelled']
  const applied = run.tests.filter(test => test.verdict !== 'not-applicable').length
  const found = complaintsOf(run)
  return together(
    h('p.verdict', h(Sign, { name: is.sign, tone: is.tone }), run.sentence ?? run.problem),
    h('p.quiet', `${counted(applied, 'test')} run in ${duration(run.elapsedMilliseconds)}. ${run.reservation ?? ''}`),
    run.cleanedUp.length > 0 && h('p.quiet', run.cleanedUp.join(' ')),
    found.length > 0 && h('h3', 'Findings'),
    h(ComplaintList, { items: found }))
}

/** @param {ValidationStatus} run @returns {import('../state/complaints.js').Complaint[]} */
const complaintsOf = run => run.tests.filter(test => test.verdict === 'failure' || test.verdict === 'warning')
  .sort((a, b) => Number(b.verdict === 'failure') - Number(a.verdict === 'failure'))
  .map(test => ({ tone: test.verdict === 'failure' ? 'bad' : 'warning', what: `${test.title}.`, why: test.remark }))
