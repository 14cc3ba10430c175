import { repositoryActions } from '../actions/repositories.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { bad, good } from '../words/conditions.js'
import { listed } from '../words/numbers.js'
import { moment } from '../words/times.js'

const pollInterval = 5000

/** The backup repositories, including those that no plan uses. */
export function Repositories() {
  const session = useStore(state => state.session)
  const requests = useStore(state => state.orders)
  const [changes, setChanges] = useState(0)
  const [location, select] = useState('')
  /** @type {Answer<RepositoryStatus[]>} */
  const { answer: repositories, problem } = useAnswer(route('cluster', 'repositories'), changes + useNow(pollInterval))
  const selected = repositories?.length === 1 ? repositories[0] : repositories?.find(repository => repository.location === location)
  const reason = refusal(session, 'administrator')
  return h(Page, {
    title: 'Backup repositories', shell: 'apus backup repository list',
    note: selected || !repositories?.length ? undefined : 'Select a repository to see its actions.',
    actions: [
      selected ? repositoryActions(selected, session, requests, () => setChanges(changes => changes + 1)) : [],
      [{ label: 'Add repository…', key: 'n', to: pageOf('add-repository'), reason }, { label: 'Show encryption key', to: pageOf('backup-key'), reason }],
    ],
  },
    h(Heading, { title: 'Backup repositories', note: 'You can restore from these repositories. A backup plan adds its repository automatically.' }),
    !repositories ? h('p.quiet', linked(problem) ?? 'Loading…') : repositories.length === 0 ? h('p', 'The cluster has no backup repository.')
      : table({ name: 'backup repositories', className: 'choose', rows: repositories, record: repositoryRecord },
        heads({ '': '', Location: '', Plans: '', 'Last check': '' }),
        h('tbody', repositories.map(repository => h('tr', { key: repository.location },
          h('td', h('input', {
            type: 'radio', name: 'repository', 'aria-label': repository.location, checked: repository === selected,
            onChange: () => select(repository.location),
          })),
          h('th.wrap', { scope: 'row' }, h('bdi', repository.location)),
          h('td', listed(repository.plans) || 'None'),
          h('td.wrap', h(LastCheck, { repository })))))),
    h(WarningList, { warnings: selected?.warnings }),
    selected && selected.damaged.length > 0 && h('section',
      h('h2.subhead', 'Damaged backups'),
      table({ name: 'damaged backups', rows: selected.damaged, record: ({ id, date, machine }) => ({ Created: date, VM: machine, ID: id }) },
        heads({ Created: '', VM: '', ID: '' }), h('tbody', selected.damaged.map(({ id, date, machine }) =>
          h('tr', { key: id }, h('th', { scope: 'row' }, moment(date)), h('td', machine ? vmLabel(machine) : '-'), h('td', h('code', id.slice(0, 8)))))))))
}

/** @param {{ repository?: RepositoryStatus }} props */
export const LastCheck = ({ repository }) => !repository?.checkedAt ? 'Never' : together(
  h(ConditionText, { is: repository.findings ? bad('Failed') : good('Passed') }),
  ` (${moment(repository.checkedAt)}, ${repository.checkedPart ? 'part of the data' : 'all data'})`,
  repository.findings && h('p', h('bdi', repository.findings)))

/** @param {RepositoryStatus} repository */
const repositoryRecord = ({ location, plans, checkedAt, findings, damaged, warnings }) =>
  ({ Location: location, Plans: plans, 'Last check': checkedAt, Findings: findings, 'Damaged backups': damaged.length, Warnings: warnings.join(' ') })
