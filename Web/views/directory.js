import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ask } from '../parts/question.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { schemaTitles } from '../state/directory-form.js'
import { order } from '../state/orders.js'
import { reachOf, roles } from '../words/roles.js'
import { moment } from '../words/times.js'

/** @param {unknown} [again] a new value repeats the request @returns {Answer<DirectoryReport>} */
export const useDirectory = again => useAnswer(route('cluster', 'directory'), again)

/** The Active Directory or LDAP settings, their status, and the result of a test. */
export function Directory() {
  const { answer: report, problem } = useDirectory(useNow(2000))
  const [tested, setTested] = useState(/** @type {DirectoryTestReport | undefined} */ (undefined))
  const settings = report?.settings
  const reason = settings ? undefined : 'No directory is configured.'
  return h(Page, {
    title: 'Directory', subject: 'Directory', shell: 'apus user directory show',
    actions: [
      [{ label: 'Edit directory…', key: 'e', to: pageOf('edit-directory') }, { label: 'Test directory…', key: 't', reason, run: () => test(setTested) }],
      [{ label: 'Remove directory…', isDangerous: true, reason, run: remove }],
    ],
  },
    h(Heading, { title: 'Directory', note: 'Active Directory or LDAP users sign in with the roles of their groups.' }),
    !report ? h('p.quiet', linked(problem) ?? 'Loading…')
      : !settings ? together(h('p.quiet', reason), h('p.after', h('a.button.is-primary', { href: pageOf('edit-directory') }, 'Connect a directory…')))
      : together(
        report.problems.map(({ node, message }) => h('p.bad', { key: node }, `The check fails on ${node}. `, linked(message))),
        h('section', h(Facts, { facts: [
          ['Type', schemaTitles[settings.schema]], ['Servers', settings.servers.join(', ')], ['Base DN', settings.baseDN],
          ['Bind account', settings.bindDN], ['Trusted CAs', settings.caCertificates ? 'Custom' : 'Those of the hosts'],
          ['User filter', settings.userFilter], ['Two-factor authentication', settings.requiresSecondFactor ? 'Required' : 'Optional'],
          ['Last check', `${report.lastCheck ? moment(report.lastCheck) : report.problems.length ? 'None has succeeded' : 'Pending'} on ${report.node}`],
        ] })),
        h('section', h('h2.subhead', 'Groups'), table({
          name: 'directory groups', rows: settings.groups, record: ({ name, role, tags }) => ({ Group: name, Role: role, 'Limited to tags': tags }),
        },
          heads({ Group: '', Role: '', Scope: '' }),
          h('tbody', settings.groups.map((group, index) => h('tr', { key: index },
            h('th', { scope: 'row' }, group.name), h('td', roles[group.role].title), h('td', reachOf(group) ?? 'Entire cluster')))))),
        tested && h('section', { role: 'status' }, h('h2.subhead', `Test on ${tested.node}`), h(Facts, { facts: resultsOf(tested) }))))
}

/** @typedef {[label: string, value: string | undefined]} Fact */

/** @param {{ facts: Fact[] }} props facts without a value are omitted */
const Facts = ({ facts }) => h('dl.facts', facts.filter(([, value]) => value).flatMap(([label, value], index) =>
  [h('dt', { key: index }, label), h('dd', { key: `${index} value` }, linked(value))]))

/** @param {DirectoryTestReport} report @returns {Fact[]} */
const resultsOf = ({ servers, groups, user }) => [
  ...[...servers, ...groups].map(({ name, problem }) => /** @type {Fact} */ ([name, problem ?? 'OK'])),
  ['Account', user?.dn], ['Result', user?.explanation],
]

/** @param {(report: DirectoryTestReport | undefined) => void} show */
const test = show => ask({
  title: 'Test the directory', yes: 'Test', extraField: 'User (optional)',
  text: 'Apus tests each server and group. Enter a user name to also see which role that user gets.',
  submit: ({ extra }, callbacks) =>
    order('Testing the directory', 'POST', route('cluster', 'directory', 'test'), { user: extra.trim() || undefined }, callbacks).then(show),
})

async function remove() {
  const yes = await ask({
    title: 'Remove the directory?', yes: 'Remove', isDangerous: true,
    text: 'All directory users lose their sessions, API tokens and two-factor settings. Nothing changes in the directory.',
  })
  if (yes !== undefined) await order('Removing the directory', 'DELETE', route('cluster', 'directory'))
}
