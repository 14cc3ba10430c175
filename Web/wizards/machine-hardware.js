import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { useCluster } from '../state/store.js'
import { isOperatorName } from '../words/names.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/**
 * Why a machine cannot be called so.
 * @param {string} name
 * @param {Cluster} cluster
 */
export function nameProblem(name, cluster) {
  if (cluster.machines.has(name)) return 'This name is taken.'
  return !name || isOperatorName(name) ? undefined : 'Lower-case letters, digits and hyphens only.'
}

/** @param {{ wish: MachineWish, set: (part: Partial<MachineWish>) => void, machineTypes: string[] }} props */
export function Hardware({ wish, set, machineTypes }) {
  const problem = nameProblem(wish.name, useCluster())
  return together(
    h('div.fields',
      h(TextField, {
        label: 'Name', hint: problem, value: wish.name, set: name => set({ name }),
        attributes: { autoFocus: true, 'aria-invalid': problem !== undefined },
      }),
      h(TextField, {
        label: 'Memory in GiB', value: wish.memory, set: memory => set({ memory: Number(memory) }),
        attributes: { type: 'number', min: .25, step: .25 },
      }),
      h(TextField, {
        label: 'vCPUs', value: wish.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }), attributes: { type: 'number', min: 1, max: 240 },
      }),
      h(ChoiceField, {
        label: 'Firmware', value: wish.firmware, set: firmware => set({ firmware }), options: [['bios', 'BIOS'], ['uefi', 'UEFI']],
      }),
      h(TextField, {
        label: 'Processor model', hint: 'The best that all nodes have, or a model. A node without that cannot run the machine.',
        value: wish.cpuModel, set: cpuModel => set({ cpuModel }),
      }),
      h(ChoiceField, {
        label: 'Machine type', value: wish.machineType, set: machineType => set({ machineType }),
        options: machineTypes.map(type => /** @type {[string, string]} */ ([type, type])),
      })),
    h(CheckField, {
      label: 'It is for Windows: with UEFI it gets Secure Boot and a TPM', isOn: wish.isWindows,
      set: isWindows => set({ isWindows, firmware: isWindows ? 'uefi' : wish.firmware, vnc: isWindows || wish.vnc }),
    }),
    h('h3', 'When it runs'),
    h(CheckField, { label: 'It has a display', isOn: wish.vnc, set: vnc => set({ vnc }) }),
    h(CheckField, { label: 'Start it again after a crash', isOn: wish.restarts, set: restarts => set({ restarts }) }))
}
