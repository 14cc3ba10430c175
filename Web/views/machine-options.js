import { changeReason } from '../actions/vm-settings.js'
import { h, together } from '../parts/element.js'
import { pageOf } from '../state/address.js'
import { useSettingTable } from '../state/calls.js'
import { wantedOf } from '../state/machine-change.js'
import { isTemplate } from '../state/machines.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { choiceTitle } from '../words/machine-fields.js'
import { counted, listed } from '../words/numbers.js'
import { differences, optionRows } from '../words/vm-settings.js'
import { SettingList, editButton } from './setting-list.js'

/**
 * The settings of a VM or a template that are not hardware.
 * @param {{ machine: VMStatus }} props
 */
export function MachineOptions({ machine: vm }) {
  const session = useStore(state => state.session)
  const { answer: table, problem } = useSettingTable()
  const wanted = wantedOf(vm)
  const { name, id, cloudInit } = wanted
  const changes = vm.planned ? differences(vm.machine.definition, vm.planned, { table }) : []
  /** @type {import('./setting-list.js').Line[]} */
  const lines = [
    ...optionRows(wanted, { table }).map(row => ({ ...row, actions: [editButton(vm, session, row)] })),
    {
      label: 'cloud-init', text: cloudInit ? 'Enabled' : 'Not used',
      details: cloudInit ? [...cloudInit.user ? [`Account ${cloudInit.user}`] : [], counted(cloudInit.sshKeys.length, 'SSH key')] : [],
      actions: [{ label: 'Edit…', to: pageOf('machines', name, 'cloud-init'), reason: changeReason(vm, session) }],
    },
    ...isTemplate(vm) ? [] : [{
      label: 'High availability', text: `${choiceTitle(vm.policy?.priority ?? 'normal')} priority`,
      details: [`Preferred owners: ${listed(vm.policy?.preferredOwners ?? [], 'then') || 'any'}`],
      actions: [{ label: 'Edit…', to: pageOf('machines', name, 'policy'), reason: refusal(session, 'operator') }],
    }],
    { label: 'UUID', text: id, details: vm.generationID ? [`Generation ID ${vm.generationID}`] : [], actions: [] },
  ]
  return together(
    h(SettingList, { vm, name: 'options', lines: lines.map(line => changes.some(({ what }) => what === line.label) ? { ...line, pending: 'Pending' } : line) }),
    problem && h('p.quiet', `The list may be incomplete. ${problem}`))
}
