import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { MemoryField } from '../parts/memory-field.js'
import { linkLabel } from '../state/adapters.js'
import { sourceNetworks } from '../state/import-form.js'
import { vmNameProblem } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { busLabels, modelLabels } from '../words/device-models.js'
import { inImportWizard } from '../words/imports.js'
import { shownName } from '../words/names.js'
import { EncryptionField } from './encryption-field.js'
import { VolumeField } from './volume-field.js'
import { Problem } from './wizard.js'

/** @typedef {import('../state/import-form.js').ImportEntry} ImportEntry */
/** @typedef {import('../state/import-form.js').ImportOverrides} ImportOverrides */

/**
 * The volume, the provisioning and the network mapping of all VMs, and the settings of each VM.
 * @param {import('./import-source.js').FormProps & { entries: ImportEntry[], destinations: string[] }} props
 */
export function ImportSettings({ form, set, entries, destinations }) {
  const networks = sourceNetworks(entries)
  const options = destinations.map(link => /** @type {[string, string]} */ ([link, linkLabel(link)]))
  return together(
    h('div.fields', h(VolumeField, { value: form.volume, set: volume => set({ volume }) })),
    h(CheckField, {
      label: 'Thin disks', hint: 'Thin disks use space as data is written, and support snapshots.', isOn: form.isThin, set: isThin => set({ isThin }),
    }),
    h(EncryptionField, { isOn: Boolean(form.isEncrypted), set: isEncrypted => set({ isEncrypted }), volume: form.volume }),
    networks.length > 0 && together(
      h('h3', 'Network mapping'),
      h('p', options.length ? 'Select a destination for each source network.' : 'No network is available on all nodes. Create a network first.'),
      h('div.fields', networks.map(network => h(ChoiceField, {
        key: network, label: network || 'Unnamed network', value: form.bridges.get(network) ?? '', options: [['', 'Select a network'], ...options],
        set: bridge => set({ bridges: new Map(form.bridges).set(network, bridge) }),
      })))),
    entries.map(entry => {
      const overrides = form.overrides.get(entry.source) ?? {}
      return h(VMSettings, {
        key: entry.source, entry, overrides, set: part => set({ overrides: new Map(form.overrides).set(entry.source, { ...overrides, ...part }) }),
      })
    }))
}

/** @param {{ entry: ImportEntry, overrides: ImportOverrides, set: (part: ImportOverrides) => void }} props */
function VMSettings({ entry: { label, preview, error }, overrides, set }) {
  const name = overrides.name ?? (preview ? shownName(preview.definition) : '')
  const problem = vmNameProblem(name, useCluster())
  /** @param {keyof ImportOverrides} key @param {string} label @param {[string, string][]} options */
  const choice = (key, label, options) =>
    h(ChoiceField, { label, value: overrides[key] ?? '', set: value => set({ [key]: value }), options: [['', 'Automatic'], ...options] })
  return together(
    h('h3', h('bdi', label)),
    h(Problem, { text: error && inImportWizard(error) }),
    h('div.fields', { role: 'group', 'aria-label': label },
      h(TextField, { label: 'Name', hint: problem, value: name, set: name => set({ name }), attributes: { 'aria-invalid': Boolean(problem) } }),
      h(MemoryField, { value: overrides.memoryGiB ?? '', set: memoryGiB => set({ memoryGiB }), placeholder: 'Same as source' }),
      choice('firmware', 'Firmware', [['bios', 'BIOS'], ['uefi', 'UEFI']]),
      choice('secureBoot', 'Secure Boot', [['yes', 'Enabled'], ['no', 'Disabled']]),
      choice('tpm', 'TPM', [['yes', 'Enabled'], ['no', 'Disabled']]),
      choice('diskBus', 'Disk bus', Object.entries(busLabels)),
      choice('adapterModel', 'Adapter model', Object.entries(modelLabels))))
}
