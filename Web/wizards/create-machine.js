import { h, together, useState } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { placeOf } from '../state/adapters.js'
import { go, pageOf } from '../state/address.js'
import { hasValidMaximums } from '../state/hot-add.js'
import { route } from '../state/calls.js'
import { cloudInitProblem } from '../state/cloud-init.js'
import { volumesOf } from '../state/disks.js'
import { bootDevicesOf, definitionOf, diskNameProblem, firstWish, hardwareOf, roomProblem } from '../state/machine-wish.js'
import { isTemplate, nameOf, sortedMachines } from '../state/machines.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { tagProblem } from '../state/tags.js'
import { busSuffix, modelSuffix } from '../words/device-models.js'
import { counted, listed, mebibytes } from '../words/numbers.js'
import { BootOrder } from './boot-order.js'
import { CloudInitFields } from './cloud-init.js'
import { DisksAndNetworks } from './machine-devices.js'
import { Hardware, nameProblem } from './machine-hardware.js'
import { NodeField } from './node-field.js'
import { Notes } from './notes.js'
import { Problem, Wizard } from './wizard.js'

/** @typedef {import('../state/machine-wish.js').MachineWish} MachineWish */

/** What was typed last, until a machine was made of it. */
let draft = firstWish

export function CreateMachine() {
  const cluster = useCluster()
  const [wish, setWish] = useState(draft)
  const [problem, setProblem] = useState('')
  const [starts, setStarts] = useState(true)
  const [node, setNode] = useState('')
  const hardware = hardwareOf(cluster)
  const templates = sortedMachines(cluster).filter(isTemplate).map(nameOf)
  const guestProblem = wish.image ? cloudInitProblem(wish.cloudInit) : undefined
  const set = (/** @type {Partial<MachineWish>} */ part) => setWish({ ...wish, ...part })
  const create = async () => {
    setProblem('')
    draft = wish
    const machine = await order(`Creating ${wish.name}`, 'POST', route('machines'),
      { definition: definitionOf(wish, hardware), volume: wish.volume || undefined, image: wish.image || undefined, startsOnBestNode: !node },
      { refused: setProblem, accepted: () => go(pageOf('machines')), again: pageOf('create-machine') })
    if (!machine) return
    if (draft === wish) draft = firstWish
    if (node && !await order(`Moving ${wish.name}`, 'POST', route('machines', wish.name, 'move'), { node })) return
    if (starts && !wish.isTemplate) order(`Starting ${wish.name}`, 'POST', route('machines', wish.name, 'start'))
  }
  return h(Wizard, {
    title: 'Create VM', note: wish.name, cancel: pageOf('machines'), steps: [
      {
        title: 'Name and hardware', isReady: Boolean(wish.name) && !nameProblem(wish.name, cluster) && !tagProblem(wish.tags) && wish.memory > 0 && wish.vcpus > 0
          && hasValidMaximums(wish),
        show: () => together(
          templates.length > 0 && h('p.row', 'Deploy from a template:',
            templates.map(name => h('a.button.is-slim', { key: name, href: pageOf('machines', name, 'deploy') }, name))),
          h(Hardware, { wish, set, machineTypes: hardware.machineTypes }), h('h3', 'Description and tags'), h(Notes, { notes: wish, set })),
      },
      {
        title: 'Disks and networks',
        isReady: wish.image !== '/' && wish.disks.every(disk => disk.name && disk.size > 0) && wish.interfaces.every(adapter => adapter.name)
          && !guestProblem && !roomProblem(wish, volumesOf(cluster)) && !diskNameProblem(wish.name, wish.disks),
        show: () => together(
          h(DisksAndNetworks, { wish, set, bridges: hardware.bridges }),
          h(Problem, { text: diskNameProblem(wish.name, wish.disks) ?? roomProblem(wish, volumesOf(cluster)) }),
          h('h3', 'Boot order'),
          h(BootOrder, { boot: wish.boot, devices: bootDevicesOf(wish), set: boot => set({ boot }) }),
          wish.image && together(
            h('h3', 'Cloud-init'),
            h('p', 'A cloud image has no login until you enter an SSH key or a password. For other images, leave these fields empty.'),
            h(CloudInitFields, { form: wish.cloudInit, set: cloudInit => set({ cloudInit }) }),
            h(Problem, { text: guestProblem }))),
      },
      {
        title: 'Confirmation', word: 'Create VM', next: create, show: () => together(
          h(Summary, { definition: definitionOf(wish, hardware), wish }),
          h('div.fields', h(NodeField, { value: node, set: setNode })),
          h(CheckField, { label: 'Create as a template', isOn: wish.isTemplate, set: isTemplate => set({ isTemplate }) }),
          !wish.isTemplate && h(CheckField, { label: 'Start after creation', isOn: starts, set: setStarts }),
          h(Problem, { text: problem })),
      },
    ],
  })
}

/** @param {{ definition: VMDefinition, wish: MachineWish }} props */
function Summary({ definition: { name, vcpus, memoryMiB, cpuModel, machineType, interfaces, cloudInit }, wish }) {
  const hardware = [counted(vcpus, 'vCPU'), mebibytes(memoryMiB), cpuModel, machineType, wish.firmware.toUpperCase()]
  const disks = wish.disks.map(disk => `${disk.name} (${disk.size} GiB${disk.isThin ? ', thin' : ''}${busSuffix(disk)})`)
  return h('dl.facts',
    h('dt', 'Name'), h('dd', name),
    h('dt', 'Hardware'), h('dd', hardware.join(', ')),
    h('dt', 'Disks'), h('dd', listed(disks) || 'None', wish.image && `, source image ${wish.image}`),
    wish.cdrom && together(h('dt', 'CD-ROM drive'), h('dd', wish.cdrom)),
    cloudInit && together(h('dt', 'Cloud-init'), h('dd', `${counted(cloudInit.sshKeys.length, 'SSH key')}, ${wish.cloudInit.address || 'DHCP'}`)),
    h('dt', 'Volume'), h('dd', wish.volume || 'Automatic (most free space)'),
    h('dt', 'Networks'), h('dd', listed(interfaces.map(adapter => `${adapter.name} on ${placeOf(adapter)}${modelSuffix(adapter)}`)) || 'None'))
}
