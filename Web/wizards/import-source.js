import { h, together, useState } from '../parts/element.js'
import { CheckField, Option, TextField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { toggled } from '../state/sets.js'
import { bytes, counted, listed } from '../words/numbers.js'
import { KeyLine } from './backup-key.js'

/** @typedef {import('../state/import-form.js').ImportForm} ImportForm */
/** @typedef {{ form: ImportForm, set: (part: Partial<ImportForm>) => void }} FormProps */

/**
 * Selects OVA files, or VMs on a source host.
 * @param {FormProps & { host?: ImportHost }} props host: the result of the last connection
 */
export function ImportSource({ form, set, host }) {
  /** @param {ImportForm['kind']} kind @param {string} title @param {string} note */
  const option = (kind, title, note) => h(Option, { name: 'source', isChosen: form.kind === kind, choose: () => set({ kind }), note }, title)
  return together(
    option('ova', 'OVA files', 'Upload exports of VMware, VirtualBox or oVirt. To resume an upload, select the same file again.'),
    option('host', 'libvirt or Proxmox VE host', 'The node copies the disks over SSH. The VMs can keep running.'),
    h('div.fields.after', form.kind === 'ova' ? h(FilesField, { form, set }) : h(TextField, {
      label: 'Host', hint: '[USER@]HOST[:PORT]', value: form.host, set: host => set({ host }),
      attributes: { placeholder: 'root@pve1.example.org', autoCapitalize: 'none', spellCheck: false },
    })),
    host && (host.access === 'ready' ? h(Candidates, { form, set, vms: host.vms }) : h(AccessInstructions, { host })))
}

/** @param {FormProps} props */
const FilesField = ({ form: { files }, set }) => together(
  h('label', { htmlFor: 'files' }, 'Files'),
  h('div', h('input', {
    id: 'files', type: 'file', multiple: true, accept: '.ova', onChange: event => set({ files: Array.from(event.target.files ?? []) }),
  })),
  files.length > 0 && h('p.hint', h('bdi', listed(files.map(file => `${file.name} (${bytes(file.size)})`)))))

/** @param {{ host: ImportHost }} props */
function AccessInstructions({ host: { access, node, publicKey, hostKey = '' } }) {
  if (access === 'denied') return together(
    h('h3', 'Authorize the node'),
    h('p', `The host does not accept the SSH key of ${node}. Add this line to the user's `, h('code', '~/.ssh/authorized_keys'),
      ' on the host, and connect again.'),
    h(KeyLine, { label: 'Public key', value: publicKey }))
  return together(
    h('h3', 'Verify the host key'),
    access === 'changed-host-key' && h(WarningList, {
      warnings: ['The host key has changed. Either the host was reinstalled, or another computer is impersonating it.'],
    }),
    h('p', 'Continue only if this command shows the same fingerprint on the host: ', h('code', 'cat /etc/ssh/ssh_host_*.pub | ssh-keygen -lf -')),
    h(KeyLine, { label: 'Fingerprint', value: hostKey }))
}

const sourceStates = { running: 'Running', stopped: 'Stopped', suspended: 'Suspended' }

/** @param {FormProps & { vms: ImportHost['vms'] }} props */
function Candidates({ form: { selected, isWarm }, set, vms }) {
  const [filter, setFilter] = useState('')
  if (vms.length === 0) return h('p.after', 'The host has no VMs that this user can access.')
  const shown = vms.filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase()))
  return together(
    h('h3', 'VMs'),
    h(CheckField, {
      label: 'Warm import', hint: 'The source VMs keep running until you cut over. Otherwise, shut them down first.',
      isOn: isWarm, set: isWarm => set({ isWarm }),
    }),
    h('p.row',
      h('input.input', { type: 'search', placeholder: 'Name', 'aria-label': 'Filter', value: filter, onChange: event => setFilter(event.target.value) }),
      h('button.button', { onClick: () => set({ selected: new Set([...selected, ...shown.map(({ source }) => source)]) }) }, 'Select all'),
      h('button.button', { onClick: () => set({ selected: new Set() }) }, 'Select none'),
      h('span.quiet', { role: 'status' }, `${counted(vms.filter(({ source }) => selected.has(source)).length, 'VM')} selected`)),
    h('table.choose', heads({ '': '', VM: '', State: '' }), h('tbody', shown.map(({ name, source, state }) => h('tr', { key: source },
      h('td', h('input', {
        type: 'checkbox', 'aria-label': name, checked: selected.has(source), onChange: () => set({ selected: toggled(selected, source) }),
      })),
      h('th', { scope: 'row' }, h('bdi', name)),
      h('td', sourceStates[state]))))))
}
