import { discardPendingChanges } from '../actions/vm-settings.js'
import { h } from '../parts/element.js'
import { route, useSettingTable } from '../state/calls.js'
import { useImages } from '../state/images.js'
import { wantedOf } from '../state/machine-change.js'
import { order } from '../state/orders.js'
import { differences } from '../words/vm-settings.js'

/**
 * The changes that wait for the next start of a VM.
 * @param {{ machine: VMStatus, mayDiscard: boolean }} props
 */
export function NextStart({ machine, mayDiscard }) {
  const { answer: table, problem } = useSettingTable()
  const { answer: images } = useImages()
  return h('section',
    h('h2.subhead', 'Pending changes (applied at the next start)'),
    h('dl.facts', differences(machine.machine.definition, wantedOf(machine), { table, images }).flatMap(({ what, is, becomes }) => [
      h('dt', { key: what }, what), h('dd', { key: `${what}, then` }, becomes, h('span.quiet', `, currently ${is}`)),
    ])),
    problem && h('p.quiet', `The list may be incomplete. ${problem}`),
    mayDiscard && h('button.button.is-slim', { onClick: () => discardPendingChanges(machine) }, 'Discard pending changes…'))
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
