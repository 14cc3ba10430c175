/**
 * The settings that replace those of a source VM. An empty or missing value keeps the automatic choice.
 * @typedef {{ name?: string, memoryGiB?: string, firmware?: string, secureBoot?: string, tpm?: string, diskBus?: string, adapterModel?: string }} ImportOverrides
 */

/**
 * The input of the import wizard.
 * @typedef {object} ImportForm
 * @property {'ova' | 'host'} kind
 * @property {File[]} files
 * @property {string} host
 * @property {Set<string>} selected the addresses of the selected VMs on the host
 * @property {boolean} isWarm
 * @property {string} volume
 * @property {boolean} isThin
 * @property {boolean} [isEncrypted]
 * @property {Map<string, string>} bridges the destination of each source network
 * @property {Map<string, ImportOverrides>} overrides by the address of the source
 */

/**
 * A VM in the wizard, with its last plan or the error of its last request.
 * @typedef {{ label: string, source: string, file?: File, preview?: ImportPreview, error?: string }} ImportEntry
 */

/** @type {ImportForm} */
export const emptyImportForm = {
  kind: 'ova', files: [], host: '', selected: new Set(), isWarm: true, volume: '', isThin: false, bridges: new Map(), overrides: new Map(),
}

/**
 * The request that previews or starts the import of one VM.
 * @param {ImportForm} form
 * @param {string} source
 */
export function importRequest(form, source) {
  const { name, memoryGiB, firmware, secureBoot, tpm, diskBus, adapterModel } = form.overrides.get(source) ?? {}
  return {
    source, isWarm: form.kind === 'host' && form.isWarm, volume: form.volume || undefined, isThin: form.isThin || undefined,
    ...form.isEncrypted && { isEncrypted: true },
    bridges: Object.fromEntries([...form.bridges].filter(([, bridge]) => bridge)),
    name: name || undefined, memoryMiB: memoryGiB ? Math.round(Number(memoryGiB) * 1024) : undefined,
    firmware: firmware || undefined, diskBus: diskBus || undefined, adapterModel: adapterModel || undefined,
    ...secureBoot && { secureBoot: secureBoot === 'yes' }, ...tpm && { tpm: tpm === 'yes' },
  }
}

/**
 * The networks of all source VMs, each listed once.
 * @param {ImportEntry[]} entries
 */
export const sourceNetworks = entries => [...new Set(entries.flatMap(({ preview }) => preview?.networks.map(({ name }) => name) ?? []))]

/**
 * Maps each new source network to the destination with the same name. Other networks stay unmapped, because a guess could connect
 * networks that were separate.
 * @param {Map<string, string>} bridges
 * @param {string[]} networks
 * @param {string[]} destinations results of `linkOf`
 */
export function withMatchingNetworks(bridges, networks, destinations) {
  const result = new Map(bridges)
  for (const network of networks) {
    const match = destinations.find(link => link.replace(/^network:/, '').toLowerCase() === network.toLowerCase())
    if (match && !result.has(network)) result.set(network, match)
  }
  return result
}

/**
 * Why a VM cannot be imported. The node checks each VM separately, so it does not detect duplicate names in the selection.
 * @param {ImportEntry} entry
 * @param {ImportEntry[]} entries
 */
export function importProblems(entry, entries) {
  const { preview, error } = entry
  if (error || !preview) return [error ?? 'The VM has not been checked.']
  const { name } = preview.definition
  const other = entries.find(other => other !== entry && other.preview?.definition.name === name)
  return other ? [...preview.problems, `${other.label} also gets the name ${name}. Enter a different name.`] : preview.problems
}
