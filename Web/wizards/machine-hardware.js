import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { useCluster } from '../state/store.js'
import { isOperatorName } from '../words/names.js'
import { Maximums } from './hot-add.js'
import { SecurityFields } from './secure-boot.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/**
 * Why a machine cannot be called so.
 * @param {string} name
 * @param {Cluster} cluster
 */
export function nameProblem(name, cluster) {
  if (cluster.machines.has(name)) return 'This name is already in use.'
  return !name || isOperatorName(name) ? undefined : 'Use only lowercase letters, digits and hyphens.'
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
        label: 'Memory (GiB)', value: wish.memory, set: memory => set({ memory: Number(memory) }),
        unit: 'GiB',
      }),
      h(TextField, {
        label: 'vCPUs', value: wish.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }), attributes: { type: 'number', min: 1, max: 240 },
      }),
      h(Maximums, { form: wish, set }),
      h(ChoiceField, {
        label: 'Firmware', value: wish.firmware, set: firmware => set({ firmware }), options: [['bios', 'BIOS'], ['uefi', 'UEFI']],
      }),
      h(TextField, {
        label: 'CPU model', hint: 'Enter a model, or "best" for the best model that all nodes support. The VM runs only on nodes that support its model.',
        value: wish.cpuModel, set: cpuModel => set({ cpuModel }),
      }),
      h(ChoiceField, {
        label: 'Machine type', value: wish.machineType, set: machineType => set({ machineType }),
        options: machineTypes.map(type => /** @type {[string, string]} */ ([type, type])),
      })),
    h(CheckField, {
      label: 'Windows guest (adds Secure Boot and a TPM with UEFI)', isOn: wish.isWindows,
      set: isWindows => set({ isWindows, firmware: isWindows ? 'uefi' : wish.firmware, vnc: isWindows || wish.vnc, secureBoot: isWindows, tpm: isWindows }),
    }),
    wish.firmware === 'uefi' && h(SecurityFields, { form: wish, set }),
    h('h3', 'Options'),
    h(CheckField, { label: 'Enable display (VNC)', isOn: wish.vnc, set: vnc => set({ vnc }) }),
    h(CheckField, { label: 'Restart after a crash', isOn: wish.restarts, set: restarts => set({ restarts }) }))
}
