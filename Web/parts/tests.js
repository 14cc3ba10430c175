import { verdicts } from '../words/conditions.js'
import { categories, categoryOf } from '../words/validation.js'
import { h } from './element.js'
import { Sign } from './sign.js'

/** @type {Record<Verdict, string>} */
const marks = { pass: 'tick', warning: 'mark', failure: 'mark', cancelled: 'dash', 'not-applicable': 'dash' }

/** @typedef {{ id: string, title: string, verdict?: Verdict, state?: TestState }} ShownTest */

/**
 * One small sign for each test, by category.
 * @param {{ tests: ShownTest[] }} props
 */
export const TestBoard = ({ tests }) => h('div.tests', categories.flatMap(category => {
  const own = tests.filter(test => categoryOf(test.id) === category.id)
  if (!own.length) return []
  return [
    h('span', { key: category.id }, category.title),
    h('ul', { key: `${category.id}/tests`, 'aria-label': category.title }, own.map(test => {
      const word = test.verdict ? verdicts[test.verdict].word.toLowerCase() : test.state === 'running' ? 'running' : 'waiting'
      return h('li', { key: test.id, className: test.verdict ?? test.state, title: `${test.title}: ${word}` },
        test.verdict ? h(Sign, { name: marks[test.verdict] }) : test.state === 'running' && h(Sign, { name: 'waiting' }),
        h('span.spoken', `${test.title}: ${word}`))
    })),
    h('span.quiet.number', { key: `${category.id}/count` }, `${own.filter(test => test.verdict).length} of ${own.length}`),
  ]
}))
