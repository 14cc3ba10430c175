import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { MemoryField } from '../parts/memory-field.js'
import { linkLabel } from '../state/adapters.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { addressAfter, addressProblem, cloudInitProblem, items, keyProblem } from '../state/cloud-init.js'
import { isLoaded } from '../state/cluster.js'
import { deploymentForm, maximumVMs, requestOf, rowsOf } from '../state/deployment.js'
import { volumesOf } from '../state/disks.js'
import { hardwareOf } from '../state/machine-wish.js'
import { isTemplate, vmNameProblem } from '../state/machines.js'
import { order } from '../state/orders.js'
import { overcommitWarning, selectedVolume } from '../state/space.js'
import { useStartOutlook } from '../state/start-warning.js'
import { useCluster } from '../state/store.js'
import { tagProblem } from '../state/tags.js'
import { Missing } from '../views/missing.js'
import { shownName } from '../words/names.js'
import { counted } from '../words/numbers.js'
import { CloudInitFields, withPasswordHash } from './cloud-init.js'
import { VolumeField } from './volume-field.js'
import { Problem, Wizard } from './wizard.js'

/** @typedef {import('../state/deployment.js').DeploymentForm} DeploymentForm */
/** @typedef {import('../state/deployment.js').DeploymentRow} DeploymentRow */
/** @typedef {{ template: VMDefinition, form: DeploymentForm, set: (part: Partial<DeploymentForm>) => void }} Props */

/** @type {Map<string, DeploymentForm>} The input of failed deployments, by the template's UUID. */
const drafts = new Map()

/**
 * Creates one or more VMs from a template.
 * @param {{ name: string }} props
 */
export function DeployTemplate({ name }) {
  const cluster = useCluster()
  const vm = cluster.machines.get(name)
  return vm && isTemplate(vm) ? h(DeployWizard, { template: vm.machine.definition }) : h(Missing, { what: 'template', name, isLoading: !isLoaded(cluster, 'machines') })
}

/** @param {{ template: VMDefinition }} props */
function DeployWizard({ template }) {
  const { name, id } = template
  const cluster = useCluster()
  const [form, setForm] = useState(() => drafts.get(id) ?? deploymentForm(template))
  const [refusal, setRefusal] = useState('')
  const [isSending, setSending] = useState(false)
  const set = (/** @type {Partial<DeploymentForm>} */ part) => setForm({ ...form, ...part })
  const isCount = Number.isInteger(form.count) && form.count >= 1 && form.count <= maximumVMs
  const settingsProblem = isCount ? tagProblem(form.tags) : `Enter 1 to ${maximumVMs} VMs.`
  const lacksAddresses = isCount && items(form.cloudInit.address).some(address => !addressAfter(address, form.count - 1))
  const guestProblem = cloudInitProblem(form.cloudInit, template)
    ?? (lacksAddresses ? 'The network ends before the last VM. Enter a lower address.' : undefined)
  // The new VMs appear in the cluster before the node responds, and would conflict with their own rows.
  const [rowProblem] = isSending ? [] : rowsOf(form).flatMap((row, index) => {
    const problem = !row.name ? 'Enter a name.'
      : vmNameProblem(row.name, cluster) ?? addressProblem(row.address) ?? keyProblem(row.key)
    return problem ? `${row.name || `VM ${index + 1}`}: ${problem}` : []
  })
  const { warnings } = useStartOutlook({ ...template, isTemplate: undefined, interfaces: [], pciDevices: undefined, usbDevices: undefined, memoryMiB: Math.round(form.memory * 1024) })
  const disks = template.disks.map((disk, index) => ({ byteCount: (index ? disk.byteCount : form.diskSize * 2 ** 30) * form.count }))
  const spaceWarnings = overcommitWarning(selectedVolume(volumesOf(cluster), form.volume), disks)
  const deploy = async () => {
    setRefusal('')
    const cloudInit = await withPasswordHash(form.cloudInit, template, setRefusal)
    if (!cloudInit) return
    setSending(true)
    const result = await order(`Deploying VMs from ${name}`, 'POST', route('machines', name, 'deploy'), requestOf({ ...form, cloudInit }),
      { refused: setRefusal, accepted: () => go(pageOf('machines')), again: pageOf('machines', name, 'deploy') })
    setSending(false)
    if (result) drafts.delete(id)
    else drafts.set(id, { ...form, cloudInit })
  }
  return h(Wizard, { title: 'Deploy VMs', note: shownName(template), cancel: pageOf('machines', name), steps: [
    {
      title: 'Name and hardware', isReady: Boolean(form.name) && !settingsProblem && form.memory > 0 && form.vcpus > 0,
      show: () => together(h(Settings, { template, form, set }), h(WarningList, { warnings: [...warnings, ...spaceWarnings] }),
        h(Problem, { text: settingsProblem })),
    },
    {
      title: 'Cloud-init', isReady: !guestProblem,
      show: () => together(
        h(CloudInitFields, { template, isWindows: template.guest === 'windows', form: form.cloudInit, set: cloudInit => set({ cloudInit }) }),
        h(Problem, { text: guestProblem })),
    },
    {
      title: 'Confirmation', word: `Create ${counted(form.count, 'VM')}`, next: deploy, isReady: !rowProblem,
      show: () => together(h(Confirmation, { template, form, set }), h(Problem, { text: rowProblem ?? refusal })),
    },
  ] })
}

/** @param {Props} props */
function Settings({ template, form, set }) {
  const links = [...new Set([deploymentForm(template).network, ...hardwareOf(useCluster()).bridges])]
  return h('div.fields',
    h(TextField, {
      label: 'Name', hint: 'Several VMs are numbered: web gives web1, web2, and web04 gives web04, web05.',
      value: form.name, set: name => set({ name }), attributes: { autoFocus: true },
    }),
    h(TextField, { label: 'Number of VMs', value: form.count, set: count => set({ count: Number(count) }), attributes: { min: 1, max: maximumVMs } }),
    h(MemoryField, { value: form.memory, set: memory => set({ memory: Number(memory) }) }),
    h(TextField, { label: 'vCPUs', value: form.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }), attributes: { min: 1, max: 240 } }),
    template.disks[0] && h(TextField, {
      label: `Size of disk ${template.disks[0].name}`, value: form.diskSize, unit: 'GiB', set: size => set({ diskSize: Number(size) }),
    }),
    h(VolumeField, { value: form.volume, set: volume => set({ volume }) }),
    h(ChoiceField, {
      label: 'Network', value: form.network, set: network => set({ network }),
      options: links.map(link => /** @type {[string, string]} */ ([link, link ? linkLabel(link) : 'None'])),
    }),
    h(TextField, { label: 'Tags', value: form.tags, set: tags => set({ tags }) }))
}

/** @param {Props} props */
function Confirmation({ template, form, set }) {
  const rows = rowsOf(form)
  /** @param {number} index @param {keyof DeploymentRow} field @param {string} label @param {string} [placeholder] */
  const cell = (index, field, label, placeholder) => h('input.input', {
    'aria-label': `${label} of VM ${index + 1}`, placeholder, value: rows[index][field],
    onChange: event => set({ edits: { ...form.edits, [index]: { ...form.edits[index], [field]: event.target.value } } }),
  })
  const hasLogin = rows.every(row => row.key) || form.cloudInit.password
    || [template.cloudInit, requestOf(form)].some(seed => seed?.sshKeys?.length || seed?.passwordHash || seed?.userData)
  return together(
    h('p', 'Each VM gets a full copy of the disks, and its name as its host name. You can change its name and address, and add its own SSH key.'),
    rows.map((_, index) => h('p.row', { key: index },
      cell(index, 'name', 'Name'), cell(index, 'address', 'IP address', 'DHCP'), cell(index, 'key', 'SSH key', 'Additional SSH key'))),
    h(CheckField, { label: 'Start after creation', isOn: form.starts, set: starts => set({ starts }) }),
    h(WarningList, { warnings: hasLogin ? [] : ['Without an SSH key or a password, you can log in only if the disk of the template has an account.'] }))
}
