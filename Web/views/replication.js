import { deletePoint, failoverActions, removeRule, removeSite, replicaActions, siteActions } from '../actions/replication.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf, useFilter } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { bad, good, waiting } from '../words/conditions.js'
import { bytes, outOf } from '../words/numbers.js'
import { activityText, ageText, failoverCondition, mappingText, replicaCondition, roleText, settingsText } from '../words/replication.js'
import { clock, day, moment } from '../words/times.js'
import { RehearsalList } from './rehearsals.js'

/** Longer than a node waits for an unresponsive owner, because each refresh discards the previous request. */
const refreshInterval = 5000
const pointRefreshInterval = 30_000

/** The paired sites, the replicated VMs with their lag, and the recovery points of the selected VM. */
export function Replication() {
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  const [name, setName] = useFilter('vm')
  const reload = () => setChanges(changes => changes + 1)
  const again = changes + useNow(refreshInterval)
  const { answer: replicas, problem } = /** @type {Answer<ReplicaStatus[]>} */ (useAnswer(route('replicas'), again))
  const { answer: rules = [] } = /** @type {Answer<ReplicationRuleStatus[]>} */ (useAnswer(route('replicas', 'rules'), again))
  const { answer: sites } = /** @type {Answer<SiteStatus[]>} */ (useAnswer(session?.seesSomeMachines ? undefined : route('sites'), again))
  const chosen = replicas?.find(status => status.name === name) ?? (replicas?.length === 1 ? replicas[0] : undefined)
  const mayEdit = !refusal(session, 'administrator')
  const hasOtherReplicas = chosen?.role !== 'replica' && !chosen?.uncommittedFailover && replicas?.some(({ role }) => role === 'replica')
  return h(Page, {
    title: 'Replication', subject: chosen ? vmLabel(chosen.name) : 'Replication', shell: 'apus replica list',
    note: chosen || !replicas?.length ? undefined : 'Select a VM to see its recovery points and actions.',
    actions: [
      chosen ? replicaActions(chosen, session, reload) : [], hasOtherReplicas ? failoverActions(undefined, session) : [],
      siteActions(sites ?? [], session),
    ],
  },
    h(Heading, { title: 'Replication', note: 'Replicas at a second site protect VMs against the loss of a whole site.' }),
    sites && h(Sites, { sites, mayEdit, reload }),
    h('section',
      h('h2.subhead', 'Replicated VMs'),
      problem ? h('p.refused', { role: 'alert' }, linked(problem)) : !replicas && h('p.quiet', 'Loading…'),
      replicas && (replicas.length ? h(Replicas, { replicas, chosen, setName }) : h('p', 'No VM is replicated.'))),
    sites && h(RehearsalList, { hasReplicas: Boolean(replicas?.some(({ role }) => role === 'replica')), again, reload }),
    rules.length > 0 && h(Rules, { rules, mayEdit, reload }),
    chosen && chosen.health !== 'inactive' && h(Points, { key: chosen.id, status: chosen, mayEdit, changes, reload }))
}

/** @param {{ sites: SiteStatus[], mayEdit: boolean, reload: () => void }} props */
const Sites = ({ sites, mayEdit, reload }) => h('section',
  h('h2.subhead', 'Paired sites'),
  !sites.length ? h('p', 'No site is paired. Create a pairing token at one site, and enter it at the other.') : table({ name: 'sites', rows: sites, record: siteRecord },
    heads({ Site: '', Link: '', 'Space used here': '', Networks: 'less', '': '' }),
    h('tbody', sites.map(({ name, addresses, grant, usedBytes, problem, lastContact }) => h('tr', { key: name },
      h('th', { scope: 'row' }, h('b', name), h('br'), h('small.quiet', addresses.join(', '))),
      h('td', h(ConditionText, { is: problem ? bad('Unreachable') : lastContact ? good('Connected') : waiting('Connecting') }),
        problem && h('p.small.quiet', linked(problem), lastContact && ` Last contact: ${moment(lastContact)}.`)),
      h('td', outOf(bytes(usedBytes), bytes(grant.quotaBytes))),
      h('td.less', mappingText(grant.networks) || '-'),
      h('td', mayEdit && together(
        h('a.button.is-slim', { href: pageOf('sites', name) }, 'Edit site…'), ' ',
        h('button.button.is-slim', { onClick: () => removeSite(name, reload) }, 'Revoke pairing…'))))))))

/** @param {{ replicas: ReplicaStatus[], chosen?: ReplicaStatus, setName: (name: string) => void }} props */
const Replicas = ({ replicas, chosen, setName }) => table({ name: 'replicated VMs', className: 'choose', rows: replicas, record: replicaRecord },
  heads({ '': '', VM: '', Role: '', State: '', Lag: 'number', Settings: 'less' }),
  h('tbody', replicas.map(status => h('tr', { key: status.id },
    h('td', h('input', {
      type: 'radio', name: 'replica', 'aria-label': vmLabel(status.name), checked: status === chosen, onChange: () => setName(status.name),
    })),
    h('th', { scope: 'row' }, h(VMLink, { name: status.name })),
    h('td', roleText(status),
      status.uncommittedFailover && h('p.small', h(ConditionText, { is: failoverCondition(status.uncommittedFailover) }))),
    h('td', h(ConditionText, { is: replicaCondition(status) }),
      status.progress?.freezeProblem && h('p.small', 'The last freeze failed. ', linked(status.progress.freezeProblem)),
      status.health !== 'ok' && h('p.small.quiet', linked(status.problem ?? activityText(status))),
      status.health === 'ok' && status.siteFailover?.reason && h('p.small.quiet', linked(status.siteFailover.reason))),
    h('td.number', ageText(status.lagSeconds)),
    h('td.less', status.health !== 'inactive' && settingsText(status.settings))))))

/** @param {{ rules: ReplicationRuleStatus[], mayEdit: boolean, reload: () => void }} props */
const Rules = ({ rules, mayEdit, reload }) => h('section',
  h('h2.subhead', 'Tag rules'),
  table({ name: 'replication rules', rows: rules, record: ({ tag, site, settings }) => ({ Tag: tag, Site: site, ...settingsRecord(settings) }) },
    heads({ Tag: '', Site: '', Settings: 'less', '': '' }),
    h('tbody', rules.map(({ tag, site, settings }) => h('tr', { key: tag },
      h('th', { scope: 'row' }, tag), h('td', site), h('td.less', settingsText(settings)),
      h('td', mayEdit && together(
        h('a.button.is-slim', { href: pageOf('replicate', `tag:${tag}`) }, 'Edit rule…'), ' ',
        h('button.button.is-slim', { onClick: () => removeRule(tag, reload) }, 'Remove rule…'))))))))

/**
 * The recovery points of a VM that is not a replica, but still stores some at this site.
 * @param {{ name: string }} props
 */
export function KeptPoints({ name }) {
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  return together(
    h(Points, { status: { name }, mayEdit: !refusal(session, 'administrator'), changes, reload: () => setChanges(changes + 1) }),
    !refusal(session, 'operator') && h('p', h('a.button.is-slim', { href: pageOf('test-failover', name) }, 'Test a point…')))
}

/** @param {{ status: { name: string, role?: string, health?: string }, mayEdit: boolean, changes: number, reload: () => void }} props */
function Points({ status: { name, role, health }, mayEdit, changes, reload }) {
  const again = [changes, role, health, useNow(pointRefreshInterval)].join()
  const { answer: points, problem } = /** @type {Answer<RecoveryPoint[]>} */ (useAnswer(route('machines', name, 'recovery-points'), again))
  return h('section',
    h('h2.subhead', `Recovery points of ${vmLabel(name)}`),
    !points ? h('p.quiet', linked(problem) ?? 'Loading…') : !points.length ? h('p', 'The first copy is not complete yet.') : table({
      name: `recovery points of ${name}`, rows: points,
      record: ({ capturedAt, id, isApplicationConsistent, isPinned }) =>
        ({ Time: capturedAt, ID: id.toLowerCase(), 'Application-consistent': Boolean(isApplicationConsistent), Pinned: Boolean(isPinned) }),
    },
      heads({ Time: '', ID: 'less', Consistency: '', Retention: '', '': '' }),
      h('tbody', points.map(point => h('tr', { key: point.id },
        h('th', { scope: 'row' }, `${day(point.capturedAt)}, ${clock(point.capturedAt)}`),
        h('td.less', h('small', point.id.toLowerCase())),
        h('td', point.isApplicationConsistent ? 'Application-consistent' : 'Crash-consistent'),
        h('td', point.isPinned ? 'Pinned' : 'Automatic'),
        h('td', point.isPinned && mayEdit
          && h('button.button.is-slim', { onClick: () => deletePoint(name, point, reload) }, 'Delete point…')))))))
}

/** @param {SiteStatus} site */
const siteRecord = ({ name, addresses, lastContact, problem, usedBytes, grant }) => ({
  Site: name, Addresses: addresses, 'Last contact': lastContact, Problem: problem, 'Used (bytes)': usedBytes, 'Quota (bytes)': grant.quotaBytes,
  Networks: mappingText(grant.networks),
})

/** @param {ReplicationSettings} settings */
const settingsRecord = ({ intervalSeconds, keepHours, bytesPerSecond }) =>
  ({ 'Interval (s)': intervalSeconds, 'Retention (h)': keepHours, 'Bandwidth limit (bytes/s)': bytesPerSecond })

/** @param {ReplicaStatus} status */
const replicaRecord = ({ name, role, site, health, problem, lagSeconds, settings }) =>
  ({ VM: vmLabel(name), Role: role, Site: site, State: health, Problem: problem, 'Lag (s)': lagSeconds, ...settingsRecord(settings) })
