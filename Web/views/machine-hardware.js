import { deleteDisk } from '../actions/copies.js'
import { addDeviceActions, changeReason, editReason, ejectISO, reattachDisk, removeDevice } from '../actions/vm-settings.js'
import { h, together } from '../parts/element.js'
import { useSettingTable } from '../state/calls.js'
import { volumeOfDisk } from '../state/disks.js'
import { useImages } from '../state/images.js'
import { deviceLists, wantedOf } from '../state/machine-change.js'
import { displayNameOf, isTemplate, nameOf } from '../state/machines.js'
import { refusal } from '../state/session.js'
import { allocatedTo } from '../state/space.js'
import { useCluster, useStore } from '../state/store.js'
import { bytes } from '../words/numbers.js'
import { differences, diskRow, hardwareRows } from '../words/vm-settings.js'
import { SettingList, editButton } from './setting-list.js'

/** @typedef {import('./setting-list.js').Line} Line */

/**
 * The hardware of a VM or a template, including its pending changes.
 * @param {{ machine: VMStatus }} props
 */
export function MachineHardware({ machine: vm }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const isLive = useStore(state => state.connection.isLive)
  const context = { table: useSettingTable().answer, images: useImages().answer }
  const wanted = wantedOf(vm)
  const pending = new Set(vm.planned && differences(vm.machine.definition, vm.planned, context).map(({ what }) => what))
  const reason = editReason(vm, session, 'disk')
  /** @param {VMDisk} disk */
  const storageOf = ({ name }) => {
    const volume = volumeOfDisk(cluster, vm.machine, name)
    return `${bytes(allocatedTo(vm.machine, name))} allocated${volume ? ` on ${volume.label}` : ''}`
  }
  /** @param {import('../words/vm-settings.js').SettingRow} row @returns {Line} */
  const lineOf = row => {
    const { editor, label, index = 0 } = row
    const list = deviceLists[editor]
    return {
      ...row, details: editor === 'disk' ? [storageOf(wanted.disks[index]), ...row.details] : row.details, pending: pending.has(label) ? 'Pending' : undefined,
      actions: [
        ...editor === 'drive' && wanted.cdroms?.[index].image ? [{ label: 'Eject', run: () => ejectISO(vm, index), reason }] : [],
        ...list ? [{ label: list === 'disks' ? 'Detach…' : 'Remove…', run: () => removeDevice(vm, list, index, label), reason }] : [],
        editButton(vm, session, row),
      ],
    }
  }
  /** @param {VMDisk} disk @returns {Line} */
  const detachedLine = disk => ({
    ...diskRow(disk, context.table), label: `Detached disk ${disk.name}`, details: [storageOf(disk)],
    actions: [
      { label: 'Delete disk…', run: () => deleteDisk(nameOf(vm), disk.name), reason: refusal(session, 'operator') ?? changeReason(vm, session) },
      { label: 'Reattach', run: () => reattachDisk(vm, disk), reason },
    ],
  })
  const detached = (vm.machine.detached ?? []).filter(disk => wanted.disks.every(({ name }) => name !== disk.name))
  const additions = addDeviceActions(vm, session).filter(action => isLive && !action.reason)
  return together(
    additions.length > 0 && h('p.row.additions', additions.map(({ label, run }) => h('button.button.is-slim', { key: label, onClick: run }, label))),
    reason && !isTemplate(vm) && h('p.quiet.additions', `You cannot change the hardware of ${displayNameOf(vm)}. ${reason}`),
    h(SettingList, { vm, name: 'hardware', lines: [...hardwareRows(wanted, context).map(lineOf), ...detached.map(detachedLine)] }))
}
