import { h, together, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { keyProblem, passwordProblem, seedForm, windowsAccountHint, withSeed } from '../state/cloud-init.js'
import { isLoaded } from '../state/cluster.js'
import { wantedOf } from '../state/machine-change.js'
import { saveDefinition } from '../state/save-definition.js'
import { current, useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { PasswordField, withPasswordHash } from './cloud-init.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** Edits the cloud-init settings of a VM or a template. */
export const EditCloudInit = reloadable(Page)

/** @param {{ name: string, reload: () => void }} props */
function Page({ name, reload }) {
  const cluster = useCluster()
  const vm = cluster.machines.get(name)
  return vm ? h(Editor, { vm, reload }) : h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
}

/** @param {{ vm: VMStatus, reload: () => void }} props */
function Editor({ vm, reload }) {
  const [basis] = useState(wantedOf(vm))
  const [form, setForm] = useState(() => seedForm(basis))
  const [problem, setProblem] = useState('')
  const { name } = basis
  const invalid = form.isEnabled ? keyProblem(form.keys + form.userData) ?? passwordProblem(form) : undefined
  const isChanged = JSON.stringify(form) !== JSON.stringify(seedForm(basis))
  const save = async () => {
    setProblem('')
    const hashed = form.isEnabled ? await withPasswordHash(form, basis, setProblem) : form
    if (!hashed) return
    if (await saveDefinition(basis, withSeed(hashed, basis), { refused: setProblem })) go(pageOf('machines', name))
  }
  const isWindows = basis.guest === 'windows'
  const storedHash = basis.cloudInit?.passwordHash
  const hidden = current().session?.seesSomeMachines ? ' Your role cannot see the stored value. An empty field keeps it.' : ''
  /** @param {Exclude<keyof typeof form, 'isEnabled'>} key @param {string} label @param {string} hint @param {number} [rows] */
  const field = (key, label, hint, rows) => h(TextField, {
    label, hint, tag: rows ? 'textarea' : 'input', value: form[key], set: text => setForm({ ...form, [key]: text }),
    attributes: { rows, spellCheck: false },
  })
  return h(Wizard, { title: vmLabel(name), cancel: pageOf('machines', name), steps: [{
    title: 'cloud-init settings', word: 'Save', next: save, isReady: isChanged && !invalid,
    show: () => together(
      h('p', basis.isTemplate
        ? 'The settings apply to VMs that you deploy later.'
        : 'cloud-init applies these settings at the first boot. To apply them again, run "cloud-init clean" in the guest, shut down the VM and start it. This also replaces its SSH host keys.'),
      h(CheckField, { label: 'Use cloud-init', isOn: form.isEnabled, set: isEnabled => setForm({ ...form, isEnabled }) }),
      form.isEnabled && isWindows && h('p', windowsAccountHint),
      form.isEnabled && storedHash && h(CheckField, {
        label: 'Remove the stored password', isOn: !form.passwordHash, set: isOn => setForm({ ...form, passwordHash: isOn ? '' : storedHash }),
      }),
      form.isEnabled && h('div.fields',
        (!isWindows || basis.cloudInit?.user) && field('user', 'Guest account', 'Leave empty for the default account of the image.'),
        !isWindows && h(PasswordField, {
          value: form.password, set: password => setForm({ ...form, password }), hasPassword: Boolean(form.passwordHash), note: hidden,
        }),
        field('keys', 'SSH public keys', 'One key on each line.', 3),
        field('network', 'Network configuration', 'Version 1 or 2, in YAML or JSON. Leave empty for DHCP.', 8),
        field('userData', 'User data', `Starts with #cloud-config, or is a script.${hidden}`, 8)),
      h(Problem, invalid ? { text: invalid } : { text: problem, reload })),
  }] })
}
