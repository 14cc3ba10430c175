import { deleteDisk } from '../actions/copies.js'
import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { pageOf } from '../state/address.js'
import { route, useSettingTable } from '../state/calls.js'
import { limitsLabel } from '../state/limits.js'
import { order } from '../state/orders.js'
import { current } from '../state/store.js'
import { busSuffix } from '../words/device-models.js'
import { differences, driveName } from '../words/machine-fields.js'
import { bytes } from '../words/numbers.js'

/**
 * Plain text for tag-limited users, who cannot open the storage pages.
 * @param {string} text
 * @param {string} href
 */
const storageLink = (text, href) => current().session?.seesSomeMachines ? text : h('a', { href }, text)

/** @param {{ machine: VirtualMachine, volumes: import('../state/disks.js').Volume[], mayDelete: boolean }} props */
export function Disks({ machine: { definition: { name: vm, disks }, detached = [], extents }, volumes, mayDelete }) {
  const row = (/** @type {boolean} */ isOut) => (/** @type {VMDisk} */ disk) => {
    const { name, byteCount, isThin } = disk
    const label = volumes.find(volume => volume.id === extents[name]?.disk)?.label
    return h('tr', { key: name },
      h('th', { scope: 'row' }, name, isOut && h('span.quiet', ', detached'), h('p.small.quiet', limitsLabel(disk)),
        isOut && mayDelete && h('button.button.is-slim', { onClick: () => deleteDisk(vm, name), 'aria-label': `Delete disk… ${name}` }, 'Delete disk…')),
      h('td', label ? storageLink(label, pageOf('storage', label)) : '-'),
      h('td.number', bytes(byteCount), isThin && h('span.quiet', ', thin'), h('span.quiet', busSuffix(disk))))
  }
  return disks.length + detached.length === 0 ? h('p.quiet', 'None') : h('table',
    heads({ Name: '', Volume: '', Size: 'number' }), h('tbody', disks.map(row(false)), detached.map(row(true))))
}

/** @param {{ drives: CDROMDrive[] }} props */
export const Drives = ({ drives }) => h('table.after',
  heads({ Drive: '', 'Image': '' }),
  h('tbody', drives.map(({ image }, index) => h('tr', { key: index },
    h('th', { scope: 'row' }, driveName(index)),
    h('td', image ? storageLink(image, pageOf('images')) : h('span.quiet', 'Empty'))))))

/**
 * What waits until a machine is started the next time.
 * @param {{ now: VMDefinition, later: VMDefinition }} props
 */
export function NextStart({ now, later }) {
  const { answer: table, problem } = useSettingTable()
  return h('section',
    h('h2.subhead', 'Pending changes (applied at the next start)'),
    h('dl.facts', differences(now, later, table).flatMap(({ what, is, becomes }) => [
      h('dt', { key: what }, what), h('dd', { key: `${what}, then` }, becomes, h('span.quiet', `, currently ${is}`)),
    ])),
    problem && h('p.quiet', `The list may be incomplete. ${problem}`))
}

/**
 * The requests that the guest has not completed.
 * @param {{ machine: VMStatus, mayCancel: boolean }} props
 */
export function PendingRequests({ machine: { machine: { definition: { name }, pendingRemovals = [] }, guestRequests }, mayCancel }) {
  const lines = pendingRemovals.map(device =>
    `Removal of ${device.kind} ${device.name}. It completes when the guest releases the device or reboots, or when the VM stops.`)
  if (guestRequests?.shutdown) lines.push(guestRequests.shutdown === 'restart' ? 'Restart.' : 'Shutdown.')
  if (guestRequests?.isThawPending) lines.push('Thaw of the file systems. The guest may be unable to write.')
  const cancel = () => order(`Canceling the device removals of ${name}`, 'DELETE', route('machines', name, 'pending-removals'))
  return lines.length === 0 ? null : h('section',
    h('h2.subhead', 'Waiting for the guest'),
    lines.map(line => h('p', { key: line }, line)),
    mayCancel && pendingRemovals.length > 0 && h('button.button.is-slim', { onClick: cancel }, 'Cancel removal'))
}
