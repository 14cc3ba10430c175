import { h, together } from '../parts/element.js'
import { ComplaintList } from '../parts/lists.js'
import { linkLabel } from '../state/adapters.js'
import { inImportWizard } from '../words/imports.js'
import { firmwareOf } from '../words/machine-fields.js'
import { shownName } from '../words/names.js'
import { bytes, counted, listed, mebibytes } from '../words/numbers.js'

/**
 * The VM that an import creates, with its errors and warnings.
 * @param {{ entry: import('../state/import-form.js').ImportEntry, problems: string[] }} props
 */
export function ImportPlan({ entry: { label, preview }, problems }) {
  /** @param {'bad' | 'warning'} tone @param {string[]} messages */
  const itemsOf = (tone, messages) => messages.map(text => ({ tone, what: inImportWizard(text) }))
  const ignored = (preview?.findings ?? []).filter(({ outcome }) => outcome === 'ignored').map(({ message }) => message)
  const items = [...itemsOf('bad', problems), ...itemsOf('warning', (preview?.warnings ?? []).filter(text => !ignored.includes(text)))]
  return together(
    h('h3', h('bdi', label)),
    preview && h(Summary, { preview }),
    items.length > 0 && h('div.warnings', h(ComplaintList, { items })),
    ignored.length > 0 && h('details', h('summary', 'Settings with no effect on the guest'), ignored.map(text => h('p', { key: text }, text))))
}

/** @param {{ preview: ImportPreview }} props */
function Summary({ preview: { definition, networks, hardware } }) {
  const { vcpus, memoryMiB, disks } = definition
  return h('dl.facts',
    h('dt', 'Name'), h('dd', h('bdi', shownName(definition))),
    h('dt', 'Hardware'), h('dd', `${counted(vcpus, 'vCPU')}, ${mebibytes(memoryMiB)}, ${firmwareOf(definition)}`),
    h('dt', 'Disks'), h('dd', listed(disks.map(({ name, byteCount, isThin }) =>
      `${name} (${byteCount ? bytes(byteCount) : 'size of its image'}${isThin ? ', thin' : ''})`)) || 'None'),
    h('dt', 'Networks'), h('dd', listed(networks.map(({ name, bridge }) => `${name || 'Unnamed network'} to ${linkLabel(bridge)}`)) || 'None'),
    hardware.length > 0 && together(h('dt', 'Devices'), h('dd', hardware.map((reason, index) => h('p', { key: index }, inImportWizard(reason))))))
}
