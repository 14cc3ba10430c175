import { Page } from '../frame/page.js'
import { h, together } from '../parts/element.js'
import { Findings } from '../parts/findings.js'
import { Heading } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { saveJSON } from '../parts/save-file.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { TestBoard } from '../parts/tests.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { needsAction, subjectOf } from '../state/findings.js'
import { verdicts } from '../words/conditions.js'
import { listed } from '../words/numbers.js'
import { duration, moment } from '../words/times.js'
import { categories, categoryOf } from '../words/validation.js'

/**
 * What a validation found: first what is to be done, then everything.
 * @param {{ id: string }} props
 */
export function Report({ id }) {
  const { answer: run, problem } = /** @type {Answer<ValidationRun>} */ (useAnswer(route('validations', id, 'report')))
  const { answer: reports } = /** @type {Answer<KeptReport[]>} */ (useAnswer(route('validations')))
  const kept = reports?.find(report => report.id === id)
  const number = id.slice(0, 8).toLowerCase()
  return h(Page, {
    title: 'Validation report', shell: `apus report ${number}`, actions: [[
      { label: 'All reports', to: pageOf('reports') },
      { label: 'Print', run: () => print() },
      { label: 'Save as JSON', run: () => saveJSON(`validation-${number}.json`, run), reason: run ? undefined : 'The report is loading.' },
    ]],
  }, !run ? h('p.quiet', linked(problem) ?? 'Loading…') : together(
    h(Heading, { title: kept?.sentence ?? 'Validation report', is: kept && verdicts[kept.verdict], note: about(run) }),
    run.results.some(({ findings }) => findings.some(needsAction))
      && h('section', h('h2.subhead', 'Recommended actions'), h(Findings, { results: run.results })),
    h('section', h('h2.subhead', 'All tests'), h(TestBoard, { tests: run.results })),
    categories.map(category => h(Category, { key: category.id, category, results: run.results }))))
}

/** @param {ValidationRun} run */
const about = ({ nodes, began, milliseconds, options: { requestedBy } }) => [
  listed(nodes.map(node => node.name)), moment(began), duration(milliseconds), requestedBy && `by ${requestedBy}`,
].filter(Boolean).join(', ')

/** @param {{ category: typeof categories[number], results: TestResult[] }} props */
function Category({ category: { id, title, purpose }, results }) {
  const own = results.filter(result => categoryOf(result.id) === id)
  return own.length > 0 && h('section',
    h('h2.subhead', title, h('span.quiet', `${purpose}.`)),
    own.map(result => h(Result, { key: result.id, result })))
}

/** @param {{ result: TestResult }} props */
const Result = ({ result: { verdict, title, proves, findings, tables } }) => h('details.result',
  h('summary', h(ConditionText, { is: verdicts[verdict] }), h('b', title), h('span.quiet', proves)),
  h('ul.plain', findings.map((finding, index) =>
    h('li', { key: index }, subjectOf(finding) && h('b', `${subjectOf(finding)}: `), linked(finding.reason), ' ', needsAction(finding) && linked(finding.cure)))),
  tables.map((facts, index) => h(Facts, { key: index, facts })))

/** @param {{ facts: FactTable }} props */
const Facts = ({ facts: { caption, node, columns, rows } }) => h('section',
  h('h3', caption, node && ` of ${node}`),
  table({ name: node ? `${caption} of ${node}` : caption, rows, record: row => Object.fromEntries(columns.map(({ title }, index) => [title, row[index]])) },
    h('thead', h('tr', columns.map(({ title, isNumber }, index) => h('th', { key: index, className: isNumber && 'number' }, title)))),
    h('tbody', rows.map((row, index) => h('tr', { key: index }, row.map((cell, column) =>
      h('td', { key: column, className: columns[column]?.isNumber && 'number' }, cell)))))))
