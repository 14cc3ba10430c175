import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { ChoiceField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { useNow } from '../parts/now.js'
import { Icon } from '../parts/sign.js'
import { locationsOf } from '../state/backups.js'
import { route, useAnswer } from '../state/calls.js'
import { bytes, counted } from '../words/numbers.js'
import { moment } from '../words/times.js'
import { Problem } from './wizard.js'

const pageSize = 200

/**
 * Shows the directories of a backup, and lets the user select files in them.
 * @param {{
 *   name: string, id: string, selected: string[], select: (paths: string[]) => void, setFileSystem: (device: string | undefined) => void
 * }} props id: of the backup; selected: guest paths
 */
export function BackupBrowser({ name, id, selected, select, setFileSystem }) {
  const [locations, setLocations] = useState(/** @type {ReturnType<typeof locationsOf>} */ ([]))
  const [locationIndex, setLocationIndex] = useState(0)
  const [view, setView] = useState({ parents: /** @type {BackupFile[]} */ ([]), filter: '', offset: 0 })
  const [typedFilter, setTypedFilter] = useState('')
  const [retries, setRetries] = useState(0)
  const crumbs = useRef(/** @type {HTMLElement | null} */ (null))
  const { parents, filter, offset } = view
  const { fileSystem, root = '/' } = locations[locationIndex] ?? {}
  const request = { machine: name, id, fileSystem, path: parents.at(-1)?.path ?? root, filter: filter || undefined, offset }
  useEffect(() => setFileSystem(fileSystem), [fileSystem])
  /** @param {BackupFile[]} parents */
  const open = parents => {
    setView({ parents, filter: '', offset: 0 })
    setTypedFilter('')
  }
  // The clicked button disappears, so the focus moves to the path.
  const navigate = (/** @type {BackupFile[]} */ parents) => { open(parents); crumbs.current?.focus() }
  /** @param {string} value */
  const setLocation = value => {
    // A restore reads from one file system, or from all that the guest mounts.
    if (locations[Number(value)].fileSystem !== fileSystem) select([])
    setLocationIndex(Number(value))
    open([])
  }
  return together(
    locations.length > 1 && h('div.fields', h(ChoiceField, {
      label: 'File system', value: String(locationIndex), set: setLocation,
      options: locations.map(({ title }, index) => /** @type {[string, string]} */ ([String(index), title])),
    })),
    h('div.files.after',
      locations.length > 0 && h('form.toolbar', { onSubmit: event => { event.preventDefault(); setView({ parents, filter: typedFilter, offset: 0 }) } },
        h('nav.crumbs', { ref: crumbs, tabIndex: -1, 'aria-label': 'Current directory' },
          [root.replace(':/', ':'), ...parents.map(parent => parent.name)].map((title, depth) => h('button', {
            key: depth, type: 'button', onClick: () => navigate(parents.slice(0, depth)),
            'aria-current': depth === parents.length ? 'location' : undefined,
          }, h('bdi', title)))),
        h('input.input', {
          type: 'search', placeholder: 'Filter by name, then Enter', 'aria-label': 'Filter by name', value: typedFilter,
          onChange: event => {
            // A filter is not an entry that the wizard must ask about before it is left.
            event.stopPropagation()
            setTypedFilter(event.target.value)
            if (!event.target.value) open(parents)
          },
        })),
      h(Directory, {
        key: `${JSON.stringify(request)} ${retries}`, request, selected, select, retry: () => setRetries(retries + 1),
        enter: entry => navigate([...parents, entry]), setOffset: offset => { setView({ ...view, offset }); crumbs.current?.focus() },
        onLoad: locations.length ? undefined : listing => setLocations(locationsOf(listing.fileSystems)),
      })))
}

/**
 * One page of a directory.
 * @param {{
 *   request: ListBackupFilesRequest & { offset: number }, selected: string[], select: (paths: string[]) => void, retry: () => void,
 *   enter: (entry: BackupFile) => void, setOffset: (offset: number) => void, onLoad?: (listing: BackupListing) => void
 * }} props
 */
function Directory({ request, selected, select, retry, enter, setOffset, onLoad }) {
  /** @type {Answer<BackupListing>} */
  const { answer, problem } = useAnswer(route('cluster', 'backups', 'files'), undefined, request)
  useEffect(() => { if (answer) onLoad?.(answer) }, [answer])
  if (problem) return together(h(Problem, { text: problem }), h('p.after', h('button.button', { onClick: retry }, 'Retry')))
  if (!answer) return h(Waiting)
  const { offset } = request
  const { totalCount } = answer
  const isPaged = totalCount > pageSize
  // The server sorts by name only, so directories can come first only if there is one page.
  const rank = (/** @type {BackupFile} */ entry) => Number(isPaged || entry.kind !== 'directory')
  const entries = [...answer.entries].sort((a, b) => rank(a) - rank(b))
  if (entries.length === 0) return h('p.quiet', { role: 'status' }, request.filter ? 'No name matches the filter.' : 'The directory is empty.')
  /** @param {string} path @param {boolean} isOn */
  const toggle = (path, isOn) => select(isOn ? [...selected, path] : selected.filter(other => other !== path))
  return together(
    h('div.file-list', h('table.choose', heads({ '': '', Name: '', Size: 'number', Modified: 'less' }),
      h('tbody', entries.map(entry => h(Entry, { key: entry.path, entry, isSelected: selected.includes(entry.path), toggle, enter }))))),
    isPaged && h('div.row.after',
      h('button.button.is-slim', { disabled: offset === 0, onClick: () => setOffset(offset - pageSize) }, 'Previous page'),
      h('button.button.is-slim', { disabled: offset + pageSize >= totalCount, onClick: () => setOffset(offset + pageSize) }, 'Next page'),
      h('span.quiet', `${offset + 1} to ${offset + entries.length} of ${totalCount}`)))
}

/** @param {{ entry: BackupFile, isSelected: boolean, toggle: (path: string, isOn: boolean) => void, enter: (entry: BackupFile) => void }} props */
function Entry({ entry, isSelected, toggle, enter }) {
  const { name, path, kind, byteCount, modifiedAt, target } = entry
  return h('tr',
    h('td', h('input', {
      type: 'checkbox', 'aria-label': `Select ${name}`, checked: isSelected, disabled: kind === 'other',
      onChange: event => toggle(path, event.target.checked),
    })),
    h('th', { scope: 'row' }, h(Icon, { name: kind === 'directory' ? 'directory' : 'file' }), ' ',
      kind === 'directory' || kind === 'link' ? h('button', { onClick: () => enter(entry) }, h('bdi', name)) : h('bdi', name),
      target !== undefined && h('small.quiet', ' link to ', h('bdi', target)),
      kind === 'other' && h('small.quiet', ' special or unreadable file')),
    h('td.number', byteCount !== undefined && (byteCount < 1024 ? counted(byteCount, 'byte') : bytes(byteCount))),
    h('td.less', { title: modifiedAt }, modifiedAt && moment(modifiedAt)))
}

/** Any request can start the helper VM, because the node stops an idle one. */
function Waiting() {
  const [start] = useState(Date.now)
  const seconds = Math.round((useNow() - start) / 1000)
  return together(
    h('p.quiet', { role: 'status' }, 'Reading the backup…'),
    seconds > 2 && h('p.small.quiet', `The node opens the disks in a helper VM. Without KVM, this can take minutes. Elapsed: ${seconds} s.`))
}
