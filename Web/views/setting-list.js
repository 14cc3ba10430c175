import { editReason, editVM } from '../actions/vm-settings.js'
import { h } from '../parts/element.js'
import { table } from '../parts/table.js'
import { nameOf } from '../state/machines.js'
import { useStore } from '../state/store.js'

/** @typedef {import('../words/vm-settings.js').SettingRow} SettingRow */

/**
 * @typedef {object} Line a row of the list
 * @property {string} label
 * @property {string} text
 * @property {ReactNode[]} details
 * @property {Action[]} actions its buttons; an unavailable action has none
 * @property {string} [pending] what differs until the next start
 */

/**
 * The Edit button of a row.
 * @param {VMStatus} vm
 * @param {Session | null | undefined} session
 * @param {SettingRow} row
 * @returns {Action}
 */
export const editButton = (vm, session, { editor, index }) =>
  ({ label: 'Edit…', run: () => editVM(vm, editor, index), reason: editReason(vm, session, editor) })

/**
 * The devices or the options of a VM, one in each row, with the buttons that change them.
 * @param {{ vm: VMStatus, name: string, lines: Line[] }} props name: the name of the list
 */
export function SettingList({ vm, name, lines }) {
  const isLive = useStore(state => state.connection.isLive)
  const record = (/** @type {Line} */ { label, text, details, pending }) =>
    ({ Setting: label, Value: text, Details: details.filter(detail => typeof detail === 'string').join('; '), Pending: pending })
  return table({ name: `${name} of ${nameOf(vm)}`, className: 'settings', rows: lines, record },
    h('thead.spoken', h('tr', h('th', 'Setting'), h('th', 'Value'), h('th', 'Actions'))),
    h('tbody', lines.map(({ label, text, details, actions, pending }) => h('tr', { key: label },
      h('th', { scope: 'row' }, label),
      h('td',
        h('bdi', text), pending && h('span.badge', pending),
        details.length > 0 && h('p.small.quiet', details.map((detail, index) => h('span', { key: index }, detail)))),
      h('td', isLive && actions.filter(({ reason }) => !reason).map(({ label: verb, run, to }) =>
        h(to ? 'a.button.is-slim' : 'button.button.is-slim', { key: verb, href: to, onClick: run, 'aria-label': `${verb} ${label}` }, verb)))))))
}
