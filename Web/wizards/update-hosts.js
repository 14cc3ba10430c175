import { h, together, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isOn, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { needsRestartToDrain } from '../state/passthrough.js'
import { useCluster } from '../state/store.js'
import { listed } from '../words/numbers.js'
import { quoted } from '../words/shell.js'
import { Problem, ShellLine, Wizard } from './wizard.js'

/** Gives hosts new packages. */
export function UpdateHosts() {
  const cluster = useCluster()
  const names = [...cluster.nodes.keys()]
  const [leftOut, setLeftOut] = useState(/** @type {string[]} */ ([]))
  const chosen = names.filter(name => !leftOut.includes(name))
  const some = chosen.length < names.length ? chosen : undefined
  const [packages, setPackages] = useState('')
  const [release, setRelease] = useState('')
  const [refusal, setRefusal] = useState('')
  const [restarts, setRestarts] = useState(false)
  const restarted = [...cluster.machines.values()].filter(vm => isOn(vm) && needsRestartToDrain(vm)).map(nameOf)
  const isPath = packages === '' || packages.startsWith('/')
  const update = async () => {
    setRefusal('')
    const wanted = { packages: packages || undefined, release: release || undefined, nodes: some, restartsVMs: restarts || undefined }
    const begun = await order('Updating hosts', 'POST', route('cluster', 'update'), wanted, { refused: setRefusal })
    if (begun) go(pageOf('maintenance'))
  }
  return h(Wizard, { title: 'Update hosts', cancel: pageOf('maintenance'), steps: [{
    title: 'Confirmation', word: 'Start update', next: update, isReady: isPath && chosen.length > 0,
    show: () => together(
      h('p', 'Apus updates the selected hosts one at a time. It migrates the VMs off each host, live where possible, and back afterward.'),
      h('p', 'If only QEMU changes, the VMs stay on their hosts, and Apus replaces their QEMU processes.'),
      h('p', 'The update stops at the first host that does not come back healthy. Any node can restart during the update, including this one.'),
      names.map(name => h(CheckField, {
        key: name, label: name, isOn: chosen.includes(name),
        set: isOn => setLeftOut(names.filter(other => other === name ? !isOn : leftOut.includes(other))),
      })),
      restarted.length > 0 && h(CheckField, {
        label: `Shut down and restart ${listed(restarted)}`, hint: 'A VM with host devices cannot migrate.', isOn: restarts, set: setRestarts,
      }),
      h('div.fields', h(TextField, {
        label: 'Package directory', hint: isPath ? 'Must exist on every host. Leave empty to use the package sources of the hosts.' : 'Enter an absolute path.',
        value: packages, set: setPackages, attributes: { placeholder: '/srv/apus', 'aria-invalid': !isPath },
      }), h(TextField, {
        label: 'Upgrade to Debian release', hint: 'Enter the code name, or leave empty to keep the current release. You cannot undo a release upgrade.',
        value: release, set: setRelease, attributes: { placeholder: 'trixie' },
      })),
      h(ShellLine, {
        command: ['apus cluster update', packages && `--packages ${quoted(packages)}`, release && `--release ${quoted(release)}`,
          restarts && '--restart-vms', ...some ?? []].filter(word => word).join(' '),
      }),
      h(Problem, { text: refusal })),
  }] })
}
