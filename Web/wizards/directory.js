import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { directoryFormOf, directorySettingsOf, newGroupRow, schemaTitles } from '../state/directory-form.js'
import { order } from '../state/orders.js'
import { tagProblem } from '../state/tags.js'
import { useDirectory } from '../views/directory.js'
import { roles } from '../words/roles.js'
import { Rows } from './rows.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** @typedef {import('../state/directory-form.js').GroupRow} GroupRow */

/** Connects the cluster to Active Directory or LDAP, or edits the settings. */
export const EditDirectory = reloadable(DirectoryLoader)

/** @param {{ reload: () => void }} props */
function DirectoryLoader({ reload }) {
  const { answer: report, problem } = useDirectory()
  if (report) return h(DirectoryWizard, { report, reload })
  const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
  return h(Wizard, { title: 'Directory', cancel: pageOf('directory'), steps: [{ title: 'Servers', isReady: false, show }] })
}

/** @param {{ report: DirectoryReport, reload: () => void }} props */
function DirectoryWizard({ report, reload }) {
  const [form, setForm] = useState(directoryFormOf(report.settings))
  const [problem, setProblem] = useState('')
  const settings = directorySettingsOf(form)
  const set = (/** @type {Partial<typeof form>} */ part) => setForm({ ...form, ...part })
  const save = async () => {
    setProblem('')
    const options = { revision: report.revision, refused: setProblem }
    if (await order('Saving the directory settings', 'POST', route('cluster', 'directory'), { settings }, options)) go(pageOf('directory'))
  }
  /**
   * @param {Exclude<keyof typeof form, 'schema' | 'groups' | 'requiresSecondFactor'>} key
   * @param {string} label
   * @param {string} hint
   * @param {Partial<Parameters<typeof TextField>[0]>} [more]
   */
  const field = (key, label, hint, more) => h(TextField, { label, hint, value: form[key], set: value => set({ [key]: value }), ...more })
  const isLDAP = form.schema === 'ldap'
  const tagsProblem = form.groups.map(({ role, tags }) => role !== 'administrator' && tags && tagProblem(tags)).find(Boolean)
  return h(Wizard, { title: 'Directory', cancel: pageOf('directory'), steps: [
    {
      title: 'Servers', isReady: Boolean(settings.servers.length && settings.baseDN && settings.bindDN && (report.settings || form.bindPassword)),
      show: () => h('div.fields',
        h(ChoiceField, {
          label: 'Type', value: form.schema, options: Object.entries(schemaTitles),
          set: schema => set({ schema: /** @type {DirectorySettings['schema']} */ (schema) }),
        }),
        field('servers', 'Server URLs', 'ldaps://HOST, or ldap://HOST for StartTLS. Separate several servers with commas.'),
        field('baseDN', 'Base DN', 'For example, dc=example,dc=org.'),
        field('bindDN', 'Bind account', `A read-only account, such as ${isLDAP ? 'cn=apus,dc=example,dc=org' : 'apus@example.org'}.`,
          { attributes: { autoComplete: 'off' } }),
        field('bindPassword', 'Bind password', report.settings ? 'Leave empty to keep it. Another server or account needs it again.' : '',
          { attributes: { type: 'password', autoComplete: 'new-password' } }),
        field('caCertificates', 'CA certificates', 'In PEM format. Leave empty to trust the CAs of the hosts.',
          { tag: 'textarea', attributes: { rows: 4 } })),
    },
    {
      title: 'Groups', isReady: settings.groups.length > 0 && !tagsProblem,
      show: () => together(
        h('p', 'Specify each group by its name or DN. A user gets the highest role of their groups. Tags limit a role to the VMs with one of them.'),
        h(Groups, { groups: form.groups, set: groups => set({ groups }) }),
        tagsProblem && h('p.bad', tagsProblem)),
    },
    {
      title: 'Options', word: 'Test and save', next: save,
      show: () => together(
        h('div.fields',
          isLDAP && field('userAttribute', 'User attribute', 'The attribute with the user name. The default is uid.'),
          field('userFilter', 'User filter', 'Optional. An LDAP filter that users must also match.'),
          field('checkIntervalSeconds', 'Check interval', 'Seconds between two checks of the accounts. The default is 30.', { unit: 'seconds' }),
          field('gracePeriodSeconds', 'Grace period', 'Seconds for which users keep access while the directory is down. The default is 300.',
            { unit: 'seconds' })),
        h(CheckField, {
          label: 'Require two-factor authentication', isOn: form.requiresSecondFactor, set: requiresSecondFactor => set({ requiresSecondFactor }),
        }),
        h(Problem, { text: problem, reload })),
    },
  ] })
}

/** @param {{ groups: GroupRow[], set: (groups: GroupRow[]) => void }} props */
const Groups = ({ groups, set }) => Rows({
  rows: groups, set, most: 64, word: 'Add group', another: { ...newGroupRow },
  cells: ({ name, role, tags }, change, index) => together(
    h('input.input', { 'aria-label': `Group ${index + 1}`, placeholder: 'Group', value: name, onChange: event => change({ name: event.target.value }) }),
    h('select.input', { 'aria-label': `Role ${index + 1}`, value: role, onChange: event => change({ role: /** @type {Role} */ (event.target.value) }) },
      Object.entries(roles).map(([value, { title }]) => h('option', { key: value, value }, title))),
    role !== 'administrator' &&
      h('input.input', { 'aria-label': `Tags ${index + 1}`, placeholder: 'All VMs', value: tags, onChange: event => change({ tags: event.target.value }) })),
})
