import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField, optionsOf } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { MemoryField } from '../parts/memory-field.js'
import { linkLabel } from '../state/adapters.js'
import { bootDevicesOf } from '../state/machine-wish.js'
import { BootOrder } from './boot-order.js'
import { MemoryHotAdd, VCPUHotAdd } from './hot-add.js'
import { DisksAndNetworks } from './machine-devices.js'
import { Notes } from './notes.js'
import { SecurityFields } from './secure-boot.js'
import { VolumeField } from './volume-field.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/** @typedef {{ wish: MachineWish, set: (part: Partial<MachineWish>) => void, hardware: { bridges: string[], machineTypes: string[] } }} Props */

/**
 * The hardware of a new VM. The main fields edit the first disk and the first adapter.
 * @param {Props & { warnings: string[], isAdvanced: boolean, setAdvanced: (isOpen: boolean) => void }} props
 */
export function Hardware({ wish, set, hardware, warnings, isAdvanced, setAdvanced }) {
  const { disks: [disk, ...otherDisks], interfaces: [adapter, ...otherAdapters] } = wish
  return together(
    h('div.fields',
      h(MemoryField, { value: wish.memory, set: memory => set({ memory: Number(memory) }) }),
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
    h(MemoryHotAdd, { form: wish, set: maxMemory => set({ maxMemory }) }),
    h(VCPUHotAdd, { form: wish, set: maxVcpus => set({ maxVcpus }) }),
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
