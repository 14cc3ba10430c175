import { h, together, useState } from '../parts/element.js'
import { CheckField, Option, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { vmLabel } from '../parts/vm-name.js'
import { placeOf } from '../state/adapters.js'
import { go, pageOf } from '../state/address.js'
import { isNetwork } from '../state/boot-order.js'
import { route } from '../state/calls.js'
import { cloudInitProblem } from '../state/cloud-init.js'
import { volumesOf } from '../state/disks.js'
import { driverNote, entryForUpload, guestSystems, isDriverImage, withDefaults, withEntry } from '../state/guest-systems.js'
import { hasValidMaximums } from '../state/hot-add.js'
import { useImages } from '../state/images.js'
import { definitionOf, hardwareOf } from '../state/machine-wish.js'
import { isTemplate, nameOf, sortedMachines, vmNameProblem } from '../state/machines.js'
import { order } from '../state/orders.js'
import { securityOf } from '../state/secure-boot.js'
import { overcommitWarning, selectedVolume, spaceProblem } from '../state/space.js'
import { useStartOutlook } from '../state/start-warning.js'
import { useCluster } from '../state/store.js'
import { tagProblem } from '../state/tags.js'
import { uploadImage } from '../state/upload.js'
import { busLabels, modelLabels } from '../words/device-models.js'
import { nextName, shownName, unusedImageName } from '../words/names.js'
import { bytes, counted, listed } from '../words/numbers.js'
import { sizeText } from '../words/quantities.js'
import { CloudInitFields, withPasswordHash } from './cloud-init.js'
import { EncryptionField } from './encryption-field.js'
import { ImageFields } from './image-fields.js'
import { Hardware } from './machine-hardware.js'
import { NodeField } from './node-field.js'
import { Problem, Wizard } from './wizard.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */
/** @typedef {import('../state/guest-systems.js').Edits} Edits */

/** @type {Edits} The entries of a failed creation, for the next attempt. */
let draft = {}

/** Creates a VM. The operating system determines the default hardware. */
export function CreateMachine() {
  const cluster = useCluster()
  const [edits, setEdits] = useState(draft)
  const [problem, setProblem] = useState('')
  const [uploading, setUploading] = useState(/** @type {File | undefined} */ (undefined))
  const [isAdvanced, setAdvanced] = useState(false)
  const [after, setAfter] = useState({ node: '', starts: true, opensDisplay: true })
  const { answer: library = [] } = useImages()
  const images = library.filter(image => image.digest)
  const hasDrivers = images.some(image => isDriverImage(image.name))
  const hardware = hardwareOf(cluster)
  const defaultName = nextName('vm', [...cluster.machines.keys()].map(name => ({ name })))
  const wish = withDefaults(edits, { name: defaultName, hasDrivers, hasNetwork: hardware.bridges.length > 0, freeMiB: hardware.freeMiB })
  const set = (/** @type {Partial<MachineWish>} */ part) => setEdits(withEntry(edits, wish, part))
  const definition = definitionOf(wish, hardware)
  const volume = selectedVolume(volumesOf(cluster), wish.volume)
  const warnings = [...useStartOutlook(definition).warnings, ...overcommitWarning(volume, definition.disks)]
  const note = driverNote(wish, hasDrivers)
  const templates = sortedMachines(cluster).filter(isTemplate).map(nameOf)
  const invalidName = vmNameProblem(wish.name, cluster)
  const invalidHardware = hardwareProblem(wish, images) ?? spaceProblem(volume, definition.disks)
  const invalidGuest = cloudInitProblem(wish.cloudInit, definition)

  /** @param {File} file */
  const upload = async file => {
    setUploading(file)
    const image = await uploadImage(file, { name: unusedImageName(file.name, library) }, pageOf('add-image'))
    if (image) setEdits(edits => ({ ...edits, ...entryForUpload(file.name, image) }))
    setUploading(undefined)
  }
  const create = async () => {
    setProblem('')
    const cloudInit = wish.image ? await withPasswordHash(wish.cloudInit, definition, setProblem) : wish.cloudInit
    if (!cloudInit) return
    const { node, starts, opensDisplay } = after
    const list = pageOf('machines')
    const request = {
      definition: definitionOf({ ...wish, cloudInit }, hardware), volume: wish.volume || undefined, image: wish.image || undefined,
      startsOnBestNode: !node,
    }
    const entries = draft = { ...edits, cloudInit }
    const callbacks = { refused: setProblem, accepted: () => go(list), again: pageOf('create-machine') }
    const result = await order(`Creating ${wish.name}`, 'POST', route('machines'), request, callbacks)
    if (!result) return
    if (draft === entries) draft = {}
    // The node derives the identifier from the typed name. The result is the VM, or its task.
    const name = result.machine?.definition.name ?? result.subject
    if (node && !await order(`Moving ${name}`, 'POST', route('machines', name, 'move'), { node })) return
    if (!starts || wish.isTemplate || !await order(`Starting ${name}`, 'POST', route('machines', name, 'start'))) return
    // A user who has gone to another page in the meantime stays there.
    if (opensDisplay && wish.vnc && location.hash === list) go(pageOf('machines', name, 'screen'))
  }
  /** @param {'starts' | 'opensDisplay'} key @param {string} label */
  const option = (key, label) => h(CheckField, { label, isOn: after[key], set: isOn => setAfter({ ...after, [key]: isOn }) })

  return h(Wizard, {
    title: 'Create VM', note: wish.name, cancel: pageOf('machines'), steps: [
      {
        title: 'Operating system', isReady: Boolean(wish.name) && !invalidName && wish.image !== '/' && !uploading,
        show: () => together(
          templates.length > 0 && h('p.row', 'Deploy from a template:',
            templates.map(name => h('a.button.is-slim', { key: name, href: pageOf('machines', name, 'deploy') }, vmLabel(name)))),
          h('div.systems', { role: 'radiogroup', 'aria-label': 'Operating system' }, Object.entries(guestSystems).map(([system, { title, note }]) =>
            h(Option, { key: system, name: 'system', isChosen: wish.system === system, choose: () => set({ system }), note }, title))),
          h('div.fields',
            h(TextField, {
              label: 'Name', hint: invalidName, value: wish.name, set: name => set({ name }),
              attributes: { 'aria-invalid': invalidName !== undefined },
            }),
            h(ImageFields, { wish, set, images, uploading, upload })),
          note && h('p.after', note)),
      },
      {
        title: 'Hardware', isReady: !invalidHardware,
        show: () => together(
          h(Hardware, { wish, set, hardware, warnings, isAdvanced, setAdvanced }), h(Problem, { text: invalidHardware })),
      },
      ...wish.image ? [{
        title: 'Cloud-init', isReady: !invalidGuest,
        show: () => together(
          h('p', 'A cloud image has no login until you enter an SSH key or a password. For other images, leave these fields empty.'),
          h(CloudInitFields, { form: wish.cloudInit, set: cloudInit => set({ cloudInit }), isWindows: wish.isWindows }),
          h(Problem, { text: invalidGuest })),
      }] : [],
      {
        title: 'Confirmation', word: 'Create VM', next: create, show: () => together(
          h(Summary, { definition, wish, images }),
          h(WarningList, { warnings: [...warnings, ...hasBootSource(wish) ? [] : [noBootSource]] }),
          note && h('p.after', note),
          wish.isWindows && wish.cdrom && !wish.image && h('p', 'Windows Setup starts only if you press a key in the display when it asks.'),
          h('div.creation-options',
            cluster.nodes.size > 1 && h('div.fields', h(NodeField, { value: after.node, set: node => setAfter({ ...after, node }) })),
            h(EncryptionField, { isOn: wish.isEncrypted, set: isEncrypted => set({ isEncrypted }), volume: wish.volume }),
            h(CheckField, { label: 'Create as a template', isOn: wish.isTemplate, set: isTemplate => set({ isTemplate }) }),
            !wish.isTemplate && option('starts', 'Start after creation'),
            !wish.isTemplate && after.starts && wish.vnc && option('opensDisplay', 'Open the display')),
          h(Problem, { text: problem })),
      },
    ],
  })
}

const noBootSource = 'The VM has nothing to boot from. Select installation media or a source image in the first step, or add media later.'

/** @param {MachineWish} wish */
const hasBootSource = ({ image, cdrom, boot }) => Boolean(image || cdrom) || boot.some(isNetwork)

/**
 * Why the hardware is invalid. The field can be hidden under Advanced, so the message names it.
 * @param {MachineWish} wish
 * @param {ImageStatus[]} images
 */
function hardwareProblem(wish, images) {
  const { disks, interfaces } = wish
  const source = images.find(image => image.name === wish.image)
  if (!(wish.memory > 0 && wish.vcpus > 0)) return 'Enter the memory and the number of vCPUs.'
  if (!disks.every(disk => disk.name && disk.size > 0)) return 'Enter a name and a size for each disk.'
  if (!interfaces.every(adapter => adapter.name)) return 'Enter a name for each network adapter.'
  if (!hasValidMaximums(wish)) return 'Correct the hot-add limits under Advanced.'
  if (source && disks[0] && source.byteCount > disks[0].size * 2 ** 30) {
    return `Disk ${disks[0].name} is too small for the image ${shownName(source)}, which has ${bytes(source.byteCount)}.`
  }
  return tagProblem(wish.tags)
}

/** @param {{ definition: VMDefinition, wish: MachineWish, images: ImageStatus[] }} props */
function Summary({ definition, definition: { name, vcpus, interfaces, cloudInit }, wish, images }) {
  const imageName = (/** @type {string} */ name) => shownName(images.find(image => image.name === name) ?? { name })
  const { secureBoot, tpm } = securityOf(definition)
  const disks = wish.disks.map(({ name, size, isThin, bus = 'virtio' }) => `${name} (${sizeText(size)}${isThin ? ', thin' : ''}, ${busLabels[bus]})`)
  const adapters = interfaces.map(adapter => `${adapter.name} on ${placeOf(adapter)}, ${modelLabels[adapter.model ?? 'virtio']}`)
  const login = [counted(cloudInit?.sshKeys.length ?? 0, 'SSH key'), !wish.isWindows && (wish.cloudInit.password || wish.cloudInit.passwordHash) && 'a password']
  const facts = {
    Name: name,
    'Operating system': guestSystems[wish.system].title,
    Hardware: `${counted(vcpus, 'vCPU')}, ${sizeText(wish.memory)} of memory`,
    Firmware: wish.firmware.toUpperCase(),
    'Secure Boot': secureBoot ? 'Enabled' : 'Disabled',
    TPM: tpm ? 'TPM 2.0' : 'None',
    Disks: (listed(disks) || 'None') + (wish.image && `, source image ${imageName(wish.image)}`),
    'Installation media': imageName(wish.cdrom),
    'Cloud-init': cloudInit && [...login, wish.cloudInit.address || 'DHCP'].filter(Boolean).join(', '),
    Volume: wish.volume || 'Automatic (most free space)',
    Networks: adapters.join('; ') || 'None',
  }
  return h('dl.facts', Object.entries(facts).flatMap(([title, text]) => text ? [h('dt', { key: title }, title), h('dd', { key: `${title}:` }, text)] : []))
}
