import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField, optionsOf } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { linkLabel } from '../state/adapters.js'
import { bootDevicesOf } from '../state/machine-wish.js'
import { isOperatorName } from '../words/names.js'
import { BootOrder } from './boot-order.js'
import { Maximums } from './hot-add.js'
import { DisksAndNetworks } from './machine-devices.js'
import { Notes } from './notes.js'
import { SecurityFields } from './secure-boot.js'
import { VolumeField } from './volume-field.js'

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

/**
 * The memory of a VM, in GiB. Other products take MiB, so a large number gets a hint.
 * @param {{ value: number, set: (memory: number) => void, hint?: string, attributes?: Attributes }} props
 */
export const MemoryField = ({ value, set, hint, attributes }) => h(TextField, {
  label: 'Memory', value, set: text => set(Number(text)), unit: 'GiB', attributes,
  hint: value >= 256 ? `A number without a unit is in GiB. If you meant megabytes, enter ${value} MiB. ${hint ?? ''}` : hint,
})

/** @typedef {{ wish: MachineWish, set: (part: Partial<MachineWish>) => void, hardware: { bridges: string[], machineTypes: string[] } }} Props */

/**
 * The hardware of a new VM. The main fields edit the first disk and the first adapter.
 * @param {Props & { warnings: string[], isAdvanced: boolean, setAdvanced: (isOpen: boolean) => void }} props
 */
export function Hardware({ wish, set, hardware, warnings, isAdvanced, setAdvanced }) {
  const { disks: [disk, ...otherDisks], interfaces: [adapter, ...otherAdapters] } = wish
  return together(
    h('div.fields',
      h(MemoryField, { value: wish.memory, set: memory => set({ memory }) }),
      h(TextField, { label: 'vCPUs', value: wish.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }), attributes: { min: 1, max: 240 } }),
      disk && h(TextField, {
        label: 'Disk size', value: disk.size, unit: 'GiB', set: size => set({ disks: [{ ...disk, size: Number(size) }, ...otherDisks] }),
        hint: disk.isThin ? 'The disk is thin: it uses space only as the guest writes data.' : undefined,
      }),
      h(VolumeField, { value: wish.volume, set: volume => set({ volume }) }),
      adapter && h(ChoiceField, {
        label: 'Network', value: adapter.bridge || hardware.bridges[0], set: bridge => set({ interfaces: [{ ...adapter, bridge }, ...otherAdapters] }),
        options: hardware.bridges.map(link => /** @type {[string, string]} */ ([link, linkLabel(link)])),
      })),
    hardware.bridges.length === 0 && h('p.after', 'The VM gets no network adapter, because no network or bridge is available on all nodes.'),
    h(WarningList, { warnings }),
    h('details.advanced', { open: isAdvanced, onToggle: event => setAdvanced(event.target.open) },
      h('summary', 'Advanced'), h(Advanced, { wish, set, hardware })))
}

/** @param {Props} props */
const Advanced = ({ wish, set, hardware }) => together(
  h(DisksAndNetworks, { wish, set, bridges: hardware.bridges }),
  h('h3', 'Boot order'),
  h(BootOrder, { boot: wish.boot, devices: bootDevicesOf(wish), set: boot => set({ boot }) }),
  h('h3', 'System'),
  h('div.fields',
    h(Maximums, { form: wish, set }),
    h(TextField, {
      label: 'CPU model', hint: 'Enter a model, or "best" for the best model that all nodes support. The VM runs only on nodes that support its model.',
      value: wish.cpuModel, set: cpuModel => set({ cpuModel }),
    }),
    h(ChoiceField, {
      label: 'Machine type', value: wish.machineType, set: machineType => set({ machineType }), options: optionsOf(hardware.machineTypes),
    }),
    h(ChoiceField, { label: 'Firmware', value: wish.firmware, set: firmware => set({ firmware }), options: [['bios', 'BIOS'], ['uefi', 'UEFI']] })),
  h('h3', 'Options'),
  wish.firmware === 'uefi' && h(SecurityFields, { form: wish, set }),
  h(CheckField, { label: 'Enable display (VNC)', isOn: wish.vnc, set: vnc => set({ vnc }) }),
  h(CheckField, { label: 'Restart after a crash', isOn: wish.restarts, set: restarts => set({ restarts }) }),
  h('h3', 'Description and tags'),
  h(Notes, { notes: wish, set }))
