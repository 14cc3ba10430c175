import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { pageOf, useAddress } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { serverFields, shareFormOf, shareNameProblem, shareRequestOf } from '../state/share-form.js'
import { Missing } from '../views/missing.js'
import { Mounts, addVolumePage, useShares } from '../views/shares.js'
import { Close, Problem, Wizard, useStep } from './wizard.js'

/** @type {[FileShare['use'], string][]} */
const uses = [['backups', 'Backups'], ['volumes', 'Volumes for VM disks'], ['witness', 'Witness']]

/**
 * Adds a file share, or edits the one with the given name.
 * @param {{ name?: string }} props
 */
export function ShareEditor({ name }) {
  const { query } = useAddress()
  const { answer: shares, problem } = useShares()
  if (!name) return h(ShareWizard, { initial: { use: uses.find(([use]) => use === query.get('use'))?.[0] } })
  if (!shares) {
    return h(Wizard, { title: name, cancel: pageOf('storage'), steps: [{ title: 'Share', isReady: false, show: () => h('p.quiet', linked(problem) ?? 'Loading…') }] })
  }
  const status = shares.find(({ share }) => share.name === name)
  return status ? h(ShareWizard, { initial: status.share }) : h(Missing, { what: 'share', name })
}

/** @param {{ initial: Partial<FileShare> }} props */
function ShareWizard({ initial }) {
  const { work, goTo } = useStep()
  const [form, setForm] = useState(shareFormOf(initial))
  const [problem, setProblem] = useState('')
  // After Back, the form changes the share that it has added.
  const [savedName, setSavedName] = useState(initial.name)
  const request = shareRequestOf(form, savedName !== undefined)
  const { name, server, path } = request.share
  const set = (/** @type {Partial<typeof form>} */ part) => setForm({ ...form, ...part })
  const save = async () => {
    setProblem('')
    if (!await order(`Saving share ${name}`, 'POST', route('cluster', 'shares', name), request, { refused: setProblem })) return
    setSavedName(name)
    goTo(2, name)
  }
  /** @param {'name' | 'path' | 'user' | 'domain' | 'password'} key @param {string} label @param {string} [hint] @param {Attributes} [attributes] */
  const field = (key, label, hint, attributes) => h(TextField, { key, label, hint, attributes, value: form[key], set: value => set({ [key]: value }) })
  const isSMB = form.kind === 'smb'
  const nameProblem = shareNameProblem(form)
  return h(Wizard, { title: initial.name ?? 'Mount a share', cancel: pageOf('storage'), steps: [
    { title: 'Share', word: savedName ? 'Save' : 'Mount share', next: save, isReady: Boolean(name && server && path && !nameProblem), show: () => together(
      h('p', savedName ? 'The nodes mount a changed share again, which can interrupt a running backup.'
        : 'Every node mounts the share, also after a reboot.'),
      h('div.fields',
        !savedName && field('name', 'Name', nameProblem, { autoFocus: true, 'aria-invalid': Boolean(nameProblem) }),
        h(ChoiceField, {
          label: 'Use', value: form.use, options: uses,
          set: use => set({ use: /** @type {FileShare['use']} */ (use), ...use === 'volumes' && { kind: 'nfs' } }),
          hint: form.use === 'backups' ? undefined : 'The server must not be a node or a VM of this cluster.',
        }),
        form.use !== 'volumes' && h(ChoiceField, {
          label: 'Protocol', value: form.kind, options: [['nfs', 'NFS'], ['smb', 'SMB']],
          set: kind => set({ kind: /** @type {FileShare['kind']} */ (kind) }),
        }),
        h(TextField, {
          label: 'Server', hint: 'A host name or IP address.', value: form.server, set: server => set({ server }),
          attributes: { onBlur: () => set(serverFields(form.server)) },
        }),
        isSMB ? [
          field('path', 'Share name', 'For example, backups or backups/apus.'),
          field('user', 'User', 'Leave empty for guest access.', { autoComplete: 'off' }),
          field('domain', 'Domain', 'Optional.'),
          field('password', 'Password', initial.user && 'Leave empty to keep it. Another server or user needs it again.',
            { type: 'password', autoComplete: 'new-password' }),
        ] : field('path', 'Export path', form.use === 'volumes'
          ? 'For example, /volume1/vms. Export it to all nodes with rw, sync and no_root_squash.'
          : 'For example, /volume1/backups. Export it to all nodes, read-write and with no_root_squash.')),
      h(Problem, { text: problem })) },
    {
      title: 'Status', show: () => h(Result, { name: work ?? '' }),
      buttons: () => together(
        savedName ? h('button.button', { onClick: () => goTo(1) }, 'Back') : h('span'), h(Close, { to: pageOf('storage') })),
    },
  ] })
}

/** @param {{ name: string }} props */
function Result({ name }) {
  const { answer: shares, problem } = useShares(useNow())
  const status = shares?.find(({ share }) => share.name === name)
  if (!status) return h('p.quiet', problem ?? (shares ? `Share ${name} was removed.` : 'Loading…'))
  const states = Object.values(status.nodes).map(({ state }) => state)
  return together(
    h('p', `Share ${name} was saved.`),
    h(Mounts, { nodes: status.nodes }),
    states.includes('failed') ? h('p.after', 'The nodes keep trying. To correct the settings, go back.')
      : !states.includes('mounting') && status.usedBy.length === 0 && h('p.after', {
        backups: h('a', { href: pageOf('create-backup-plan') }, 'Create backup plan…'),
        volumes: h('a', { href: addVolumePage(name) }, 'Add NFS volume…'),
        witness: h('a', { href: pageOf('quorum') }, 'Configure the witness…'),
      }[status.share.use]))
}
