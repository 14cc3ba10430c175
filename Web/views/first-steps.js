import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { Sign } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { volumesOf } from '../state/disks.js'
import { listed } from '../words/numbers.js'

/**
 * What is left until the first machine runs.
 * @param {{ cluster: Cluster }} props
 */
export function FirstSteps({ cluster: { status, nodes }, cluster }) {
  const volumes = volumesOf(cluster).map(volume => volume.label)
  return h('section',
    h(Heading, {
      title: nodes.size === 1 ? `${status?.cluster} is set up` : `Cluster ${status?.cluster} was created`,
      note: `${volumes.length ? 'One step remains' : 'Two steps remain'} before you can run a VM.`,
    }),
    h(Steps, { done: volumes.length ? 2 : 1, steps: [
      {
        title: nodes.size === 1 ? 'Set up the server' : 'Create the cluster',
        note: `${listed([...nodes.keys()])}${status?.witness ? ', with a witness' : ''}`,
      },
      { ...makeVolume, note: listed(volumes) || makeVolume.note },
      createMachine,
    ] }))
}

/** @typedef {{ title: string, note: string, word?: string, to?: string }} Step */
const makeVolume = {
  title: 'Create a volume', note: 'A volume stores VM disks on a LUN, on Ceph, on NFS, or on the local storage of a single server.',
  word: 'Create volume…', to: pageOf('add-volume'),
}
const createMachine = {
  title: 'Create the first VM', note: 'Upload an ISO file and install an operating system, or start from a disk image.', word: 'Create VM…', to: pageOf('create-machine'),
}

/** @param {{ done: number, steps: Step[] }} props done: how many */
export const Steps = ({ done, steps }) => h('ol.first-steps', steps.map(({ title, note, word, to }, index) =>
  h('li', { key: title, className: index === done && 'is-next' },
    index < done ? h(Sign, { name: 'good', tone: 'good', word: 'Done' }) : h('span.step', index + 1),
    h('div', h('b', title), h('br'), h('small', note)),
    index === done && h('a.button.is-primary', { href: to }, word))))
