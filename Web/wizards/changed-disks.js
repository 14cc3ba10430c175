import { h, together } from '../parts/element.js'
import { QuantityInput } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { diskProblem, putBack } from '../state/machine-change.js'
import { busLabels } from '../words/device-models.js'
import { nextName } from '../words/names.js'
import { listed } from '../words/numbers.js'
import { modelSelect } from './model-select.js'
import { Rows } from './rows.js'

/** @typedef {import('../state/machine-change.js').DiskForm} Disk */

/**
 * Disks that are added, grow, and are taken out and put back.
 * @param {{ disks: Disk[], known: Disk[], set: (disks: Disk[]) => void, inUse: string[] }} props
 *   known: those with something on them; inUse: names of those that a running guest has
 */
export function ChangedDisks({ disks, known, set, inUse }) {
  const out = known.filter(({ name }) => !disks.some(disk => disk.name === name))
  const leaving = out.map(disk => disk.name).filter(name => inUse.includes(name))
  return together(
    h(Rows, {
      rows: disks, set, cells: diskCells(disks, known), most: 16, word: 'Add disk',
      away: (/** @type {Disk} */ disk) => disk.isKept ? 'Detach' : 'Remove',
      another: { name: nextName('data', [...disks, ...known]), size: 20, isThin: disks.every(disk => disk.isThin), bus: disks[0]?.bus },
    }),
    out.length > 0 && h('p.quiet', `Detached disks keep their data and stay with the VM: ${listed(out.map(disk => disk.name))}.`,
      leaving.length > 0 && ` Unmount ${listed(leaving)} in the guest first.`),
    out.length > 0 && h('p.row', out.map(disk =>
      h('button.button.is-slim', { key: disk.name, onClick: () => set(putBack(disk, disks, known)) }, `Reattach ${disk.name}`))))
}

/** @param {Disk[]} disks @param {Disk[]} known */
const diskCells = (disks, known) => (/** @type {Disk} */ disk, /** @type {(part: Partial<Disk>) => void} */ change) => {
  const problem = diskProblem(disk, disks, known)
  return together(
    h('input.input', {
      'aria-label': 'Disk name', value: disk.name, readOnly: disk.isKept, onChange: event => change({ name: event.target.value }),
    }),
    h(QuantityInput, {
      value: disk.size, unit: 'GiB', set: size => change({ size: Number(size) }),
      attributes: { 'aria-label': `Size of ${disk.name}`, 'aria-invalid': problem !== undefined },
    }),
    modelSelect(`Bus of ${disk.name}`, busLabels, disk.bus, bus => change({ bus })),
    h('label', h('input', {
      type: 'checkbox', checked: Boolean(disk.isThin), disabled: disk.isKept, onChange: event => change({ isThin: event.target.checked }),
    }), ' Thin'),
    problem && h('span.bad', linked(problem)))
}
