import { h, together } from '../parts/element.js'
import { QuantityInput } from '../parts/fields.js'
import { linkLabel, newAdapter } from '../state/adapters.js'
import { busLabels, modelLabels } from '../words/device-models.js'
import { nextName } from '../words/names.js'
import { modelSelect } from './model-select.js'
import { Rows } from './rows.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */
/** @typedef {MachineWish['disks'][0]} Disk */
/** @typedef {MachineWish['interfaces'][0]} Adapter */

/** @param {{ wish: MachineWish, set: (part: Partial<MachineWish>) => void, bridges: string[] }} props */
export const DisksAndNetworks = ({ wish: { disks, interfaces }, set, bridges }) => together(
  h('h3', 'Disks'),
  h(Rows, {
    rows: disks, set: (/** @type {Disk[]} */ disks) => set({ disks }), cells: diskCells,
    most: 16, word: 'Add disk', another: { name: nextName('data', disks), size: 20, isThin: true, bus: disks[0]?.bus },
  }),
  h('h3', 'Network adapters'),
  h(Rows, {
    rows: interfaces, set: (/** @type {Adapter[]} */ interfaces) => set({ interfaces }), cells: adapterCells(bridges),
    most: 8, word: 'Add network adapter', another: newAdapter(nextName('net', interfaces), '', interfaces[0]?.model),
  }))

/** @param {Disk} disk @param {(part: Partial<Disk>) => void} change */
const diskCells = (disk, change) => together(
  h('input.input', { 'aria-label': 'Disk name', value: disk.name, onChange: event => change({ name: event.target.value }) }),
  h(QuantityInput, { value: disk.size, unit: 'GiB', set: size => change({ size: Number(size) }), attributes: { 'aria-label': `Size of ${disk.name}` } }),
  modelSelect('Disk bus', busLabels, disk.bus, bus => change({ bus })),
  h('label', { title: 'A thin-provisioned disk uses space on its volume only as data is written, and supports snapshots.' },
    h('input', { type: 'checkbox', checked: disk.isThin, onChange: event => change({ isThin: event.target.checked }) }), ' Thin'))

/** @param {string[]} bridges */
const adapterCells = bridges => (
  /** @type {Adapter} */ adapter, /** @type {(part: Partial<Adapter>) => void} */ change
) => together(
  h('input.input', {
    'aria-label': 'Adapter name', value: adapter.name,
    onChange: event => change({ name: event.target.value }),
  }),
  h('select.input', {
    'aria-label': 'Network or bridge', value: adapter.bridge || bridges[0], onChange: event => change({ bridge: event.target.value }),
  }, bridges.map(bridge => h('option', { key: bridge, value: bridge }, linkLabel(bridge)))),
  modelSelect('Adapter model', modelLabels, adapter.model, model => change({ model })),
  h('label', { title: 'Drops frames from other MAC addresses. Disable this if the guest has a bridge or runs its own VMs.' },
    h('input', { type: 'checkbox', checked: adapter.isFiltered, onChange: event => change({ isFiltered: event.target.checked }) }), ' MAC filter'),
  h('input.input', {
    'aria-label': 'Allowed source IP addresses', placeholder: 'Any source IP address', value: adapter.addresses,
    onChange: event => change({ addresses: event.target.value }),
  }))
