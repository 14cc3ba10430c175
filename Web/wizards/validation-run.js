import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { Findings } from '../parts/findings.js'
import { linked } from '../parts/message.js'
import { Sign } from '../parts/sign.js'
import { TestBoard } from '../parts/tests.js'
import { route, useAnswer, useFollowed } from '../state/calls.js'
import { needsAction } from '../state/findings.js'
import { verdicts } from '../words/conditions.js'
import { counted, listed } from '../words/numbers.js'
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
  const flagged = [...new Set(run.tests.filter(needsAction).map(test => test.title))]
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
    flagged.length > 0 && together(
      h('h3', 'Findings'),
      run.phase === 'ended' ? h(RunFindings, { run })
        : h('p', `These tests have findings so far: ${listed(flagged)}. The details for each node follow when the validation ends.`)))
}

/**
 * How it ended, and what to do.
 * @param {{ run: ValidationStatus, children?: ReactNode }} props children: shown below the verdict
 */
export function ValidationVerdict({ run, children }) {
  const is = verdicts[run.verdict ?? 'cancelled']
  const applied = run.tests.filter(test => test.verdict !== 'not-applicable').length
  return together(
    h('p.verdict', h(Sign, { name: is.sign, tone: is.tone }), run.sentence ?? run.problem),
    h('p.quiet', `${counted(applied, 'test')} run in ${duration(run.elapsedMilliseconds)}. ${run.reservation ?? ''}`),
    run.cleanedUp.length > 0 && h('p.quiet', run.cleanedUp.join(' ')),
    children,
    run.tests.some(needsAction) && together(h('h3', 'Findings'), h(RunFindings, { run })))
}

/**
 * The status of a run has only one remark for each test, so the findings of all nodes are read from the report.
 * @param {{ run: ValidationStatus }} props
 */
function RunFindings({ run }) {
  const { answer, problem } = /** @type {Answer<ValidationRun>} */ (useAnswer(run.report && route('validations', run.id, 'report')))
  if (answer) return h(Findings, { results: answer.results })
  if (run.report && !problem) return h('p.quiet', 'Loading…')
  return together(
    h('p.bad', { role: 'alert' }, 'The report is not available, so only the first finding of each test is shown. ', linked(problem ?? run.problem)),
    h('ul.plain', run.tests.filter(needsAction).map(({ id, title, remark }) => h('li', { key: id }, h('b', `${title}. `), linked(remark)))))
}
