import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { route, useAnswer } from '../state/calls.js'
import { moment } from '../words/times.js'

const limit = 200

/** Who changed something or read guest data. A search reads the logs of all nodes, so it runs only on request. */
export function AuditLog() {
  const [typed, setTyped] = useState('')
  const [search, setSearch] = useState({ text: '' })
  /** @type {Answer<AuditReport>} */
  const { answer, problem } = useAnswer(route('audit', 'search'), search, { ...search, limit })
  return h(Page, { title: 'Audit log', shell: 'apus audit', actions: [] },
    h(Heading, { title: 'Audit log', note: 'Requests that changed something, or that read guest data or secrets.' }),
    h('form.toolbar', { onSubmit: event => { event.preventDefault(); setSearch({ text: typed }) } },
      h('input.input', {
        type: 'search', placeholder: 'User, object, address or action', 'aria-label': 'Filter', value: typed, onChange: event => setTyped(event.target.value),
      }),
      h('button.button', 'Search')),
    problem && h('p.bad', { role: 'alert' }, linked(problem)),
    h(WarningList, { warnings: answer?.warnings }),
    answer?.records.length ? h('table', heads({ 'Action and object': '', Time: '', User: '', Node: 'less', Result: '' }),
      h('tbody', answer.records.map((record, index) => h('tr', { key: index },
        h('td', { style: { overflowWrap: 'anywhere', whiteSpace: 'normal' } },
          h('bdi', record.action), record.object && h('p', h('b', h('bdi', record.object))), h('p.small.quiet.less', record.request)),
        h('td', { title: record.time }, moment(record.time)),
        h('td', record.user, h('p.small.quiet', record.address)),
        h('td.less', record.node),
        h('td', record.result)))))
      : !problem && h('p.quiet', answer ? 'No records found.' : 'Loading…'),
    answer?.records.length === limit && h('p.quiet.after', `The newest ${limit} records are shown. Use the filter to find older ones.`))
}
