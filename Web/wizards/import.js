import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { go, pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { emptyImportForm, importProblems, importRequest, sourceNetworks, withMatchingNetworks } from '../state/import-form.js'
import { uploadOnce } from '../state/imports.js'
import { hardwareOf } from '../state/machine-wish.js'
import { vmNameProblem } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { counted, some } from '../words/numbers.js'
import { ImportPlan } from './import-plan.js'
import { ImportSettings } from './import-settings.js'
import { ImportSource } from './import-source.js'
import { Problem, Wizard, useStep } from './wizard.js'

/** @typedef {import('../state/import-form.js').ImportForm} ImportForm */
/** @typedef {import('../state/import-form.js').ImportEntry} ImportEntry */

/** The latest input. It outlives the page, so that the user can leave during a long upload. */
let draft = emptyImportForm

/** Imports VMs from OVA files or from a source host. */
export function ImportVMs() {
  const cluster = useCluster()
  const { goTo } = useStep()
  const { run, report, isOpen, status } = useActivity()
  const [form, setForm] = useState(draft)
  const [connection, setConnection] = useState(/** @type {{ address: string, host: ImportHost } | undefined} */ (undefined))
  const [entries, setEntries] = useState(/** @type {ImportEntry[]} */ ([]))
  // The browser's Forward button can reach the last step with input that the node has not checked.
  const [checkedForm, setCheckedForm] = useState(/** @type {ImportForm | undefined} */ (undefined))
  const set = (/** @type {Partial<ImportForm>} */ part) => setForm(draft = { ...draft, ...part })
  const destinations = hardwareOf(cluster).bridges
  const address = form.host.trim()
  const host = form.kind === 'host' && connection?.address === address ? connection.host : undefined
  const selected = host?.vms.filter(({ source }) => form.selected.has(source)) ?? []
  const isKeyUnconfirmed = host?.access === 'unknown-host-key' || host?.access === 'changed-host-key'
  const areMapped = (/** @type {ImportEntry[]} */ entries) => sourceNetworks(entries).every(network => form.bridges.get(network))

  const connect = async () => {
    report(`Connecting to ${address}…`)
    const request = { host: address, hostKey: isKeyUnconfirmed ? host?.hostKey : undefined }
    setConnection({ address, host: await call('POST', route('import-hosts'), request) })
  }
  const readSources = async () => {
    const sources = form.kind === 'ova' ? await uploadAll(form.files, report) : selected.map(({ name, source }) => ({ label: name, source }))
    const previewed = await previewAll(sources, form, report)
    if (!isOpen()) return
    setEntries(previewed)
    set({ bridges: withMatchingNetworks(form.bridges, sourceNetworks(previewed), destinations) })
    goTo(2)
  }
  const check = async () => {
    const previewed = await previewAll(entries, form, report)
    setEntries(previewed)
    setCheckedForm(form)
    // A VM whose earlier check failed can add networks.
    if (isOpen()) goTo(areMapped(previewed) ? 3 : 2)
  }
  const start = async () => {
    const rejected = await startAll(entries, form, report)
    if (rejected.length === 0) {
      draft = { ...emptyImportForm, kind: form.kind, host: form.host, bridges: form.bridges }
      if (isOpen()) go(pageOf('imports'))
      return
    }
    // A retry must not repeat the imports that have started.
    setEntries(rejected)
    set({ files: rejected.flatMap(({ file }) => file ?? []), selected: new Set(rejected.map(({ source }) => source)) })
    throw new Error(`${entries.length - rejected.length} of ${counted(entries.length, 'import')} started. `
      + `Not started: ${some(rejected.map(({ label }) => label))}.`)
  }

  const canStart = checkedForm === form && areMapped(entries) && entries.every(entry => importProblems(entry, entries).length === 0)
  return h(Wizard, { title: 'Import VMs', cancel: pageOf('imports'), steps: [
    {
      title: 'Source', show: () => together(h(ImportSource, { form, set, host }), status),
      ...form.kind === 'ova' ? { word: 'Upload', isReady: form.files.length > 0, next: () => run(readSources) }
        : host?.access === 'ready' ? { isReady: selected.length > 0, next: () => run(readSources) }
        : { word: isKeyUnconfirmed ? 'Trust host key' : 'Connect', isReady: Boolean(address), next: () => run(connect) },
    },
    {
      title: 'Networks and settings', next: () => run(check),
      isReady: entries.length > 0 && areMapped(entries)
        && !entries.some(({ source }) => vmNameProblem(form.overrides.get(source)?.name ?? '', cluster)),
      show: () => together(h(ImportSettings, { form, set, entries, destinations }), status),
    },
    {
      title: 'Confirmation', isReady: entries.length > 0, next: () => run(canStart ? start : check),
      word: canStart ? `Import ${counted(entries.length, 'VM')}` : 'Check again',
      show: () => together(
        h('p', form.kind === 'host' && form.isWarm ? 'The source VMs keep running until you cut over on the Imports page.'
          : 'The imported VMs are not started.'),
        h('div', { tabIndex: 0, role: 'region', 'aria-label': 'Import plans' },
          entries.map(entry => h(ImportPlan, { key: entry.source, entry, problems: importProblems(entry, entries) }))),
        status),
    },
  ] })
}

/** Runs the work of a step. `status` shows its progress or its error, and `isOpen` is false after the user has left the wizard. */
function useActivity() {
  const [progress, report] = useState('')
  const [problem, setProblem] = useState('')
  const isMounted = useRef(true)
  const line = useRef(/** @type {HTMLElement | null} */ (null))
  useEffect(() => () => { isMounted.current = false }, [])
  useEffect(() => { line.current?.scrollIntoView({ block: 'nearest' }) }, [Boolean(progress)])
  /** @param {() => Promise<void>} work */
  const run = async work => {
    setProblem('')
    await work().catch(error => setProblem(reasonOf(error)))
    report('')
  }
  const status = together(progress && h('p.quiet.after', { ref: line, role: 'status' }, progress), h(Problem, { text: problem }))
  return { run, report, isOpen: () => isMounted.current, status }
}

/** @param {File[]} files @param {(progress: string) => void} report @returns {Promise<ImportEntry[]>} */
async function uploadAll(files, report) {
  const entries = []
  for (const [index, file] of files.entries()) {
    report(`Uploading ${file.name} (${index + 1} of ${files.length})…`)
    const source = await uploadOnce(file)
    if (!source) throw new Error(`The upload of ${file.name} failed or was canceled. See the task list.`)
    entries.push({ label: file.name, source, file })
  }
  return entries
}

/**
 * Requests the plans one at a time, because an SSH server limits concurrent logins.
 * @param {ImportEntry[]} entries
 * @param {ImportForm} form
 * @param {(progress: string) => void} report
 * @returns {Promise<ImportEntry[]>}
 */
async function previewAll(entries, form, report) {
  const results = []
  for (const [index, { label, source, file }] of entries.entries()) {
    report(`Checking ${label} (${index + 1} of ${entries.length})…`)
    const result = await call('POST', route('import-previews'), importRequest(form, source))
      .then(preview => ({ preview }), error => ({ error: reasonOf(error) }))
    results.push({ label, source, file, ...result })
  }
  return results
}

/**
 * @param {ImportEntry[]} entries
 * @param {ImportForm} form
 * @param {(progress: string) => void} report
 * @returns {Promise<ImportEntry[]>} the entries whose import did not start, with their errors
 */
async function startAll(entries, form, report) {
  /** @type {ImportEntry[]} */
  const rejected = []
  for (const entry of entries) {
    report(`Starting the import of ${entry.label}…`)
    await call('POST', route('imports'), importRequest(form, entry.source)).catch(error => rejected.push({ ...entry, error: reasonOf(error) }))
  }
  return rejected
}
