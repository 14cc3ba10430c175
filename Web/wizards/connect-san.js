import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { Option, TextField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { pageOf } from '../state/address.js'
import { call, reasonOf, route, useAnswer } from '../state/calls.js'
import { carries } from '../state/disks.js'
import { bytes } from '../words/numbers.js'
import { Close, Problem, Wizard } from './wizard.js'

const diskRefresh = 3000

/**
 * The page for an iSCSI login of the node that serves the console.
 * @param {{ node: string }} props
 */
export const ConnectSAN = ({ node }) => h(Wizard, {
  title: 'Connect to iSCSI SAN', note: node, cancel: pageOf('storage'),
  steps: [{ title: 'Shared storage', show: () => h(SharedStorage, { node }), buttons: () => h(Close, { to: pageOf('storage') }) }],
})

/**
 * The wizard step that connects a host before it becomes a member.
 * @param {string} node
 * @returns {import('./wizard.js').Step}
 */
export const sharedStorageStep = node => ({ title: 'Shared storage', show: () => together(
  h('p', 'All nodes of a cluster need the same storage. For Fibre Channel, Ceph or NFS, select Next.'), h(SharedStorage, { node })) })

/** @param {{ node: string }} props */
function SharedStorage({ node }) {
  const { answer: host, problem } = /** @type {Answer<HostSetupStatus>} */ (useAnswer(route('setup')))
  // The kernel and multipath add the LUNs some time after a login.
  const { answer: disks, problem: diskProblem } = /** @type {Answer<SharedDiskStatus[]>} */ (useAnswer(route('disks'), useNow(diskRefresh)))
  const luns = disks?.filter(disk => !disk.backend)
  if (!host) return h('p.quiet', linked(problem) ?? 'Loading…')
  return together(
    h('h3', `LUNs of ${node}`),
    diskProblem || !luns?.length ? h('p.quiet', diskProblem ?? (luns ? `${node} sees no shared disk.` : 'Loading…'))
      : h('table.is-small', heads({ Disk: '', Size: 'number', Content: '' }), h('tbody', luns.map(disk => h('tr', { key: disk.id },
        h('th', { scope: 'row', title: disk.id }, `LUN ${disk.lun}`), h('td.number', bytes(disk.byteCount)), h('td', carries(disk)))))),
    h('h3', 'iSCSI'),
    host.initiator && h('dl.facts', h('dt', 'Initiator name'), h('dd', h('code', host.initiator), ' ', h(Copy, { text: host.initiator }))),
    host.loginProblem ? h('p.quiet.after', host.loginProblem) : h(Login))
}

function Login() {
  const [form, setForm] = useState({ portal: '', target: '', user: '', secret: '' })
  const [targets, setTargets] = useState(/** @type {string[]} */ ([]))
  const [state, setState] = useState(/** @type {{ busy?: string, done?: string, problem?: string }} */ ({}))
  const status = useRef(/** @type {HTMLElement | null} */ (null))
  useEffect(() => { if (state.busy || state.done) status.current?.scrollIntoView({ block: 'nearest' }) }, [state])
  const [portal, target, user] = [form.portal.trim(), form.target.trim(), form.user.trim()]
  /** @param {keyof form} key */
  const field = key => ({ value: form[key], set: (/** @type {string} */ value) => setForm(form => ({ ...form, [key]: value })) })
  /**
   * A standalone node sends no task updates, so these requests wait for their result.
   * @param {string} busy
   * @param {() => Promise<string>} work
   */
  const run = async (busy, work) => {
    setState({ busy })
    setState(await work().then(done => ({ done }), problem => ({ problem: reasonOf(problem) })))
  }
  const discover = () => run('Discovering targets…', async () => {
    const { targets } = /** @type {DiscoveredTargets} */ (await call('POST', route('setup', 'iscsi', 'discovery'), { portal }))
    setTargets(targets)
    if (!targets.length) throw new Error(`${portal} offers no target to this host. Give its initiator name access on the storage array.`)
    if (targets.length === 1) field('target').set(targets[0])
    return targets.length === 1 ? 'One target was found.' : 'Select a target.'
  })
  const connect = () => run('Connecting…', async () => {
    const body = { portal, target, user: user || undefined, secret: form.secret || undefined }
    const { keptCredentials } = /** @type {TargetLogin} */ (await call('POST', route('setup', 'iscsi', 'login'), body))
    return `Connected. The host also logs in at every boot${keptCredentials ? ', with its existing CHAP credentials' : ''}. `
      + 'For multipath, connect to each further portal of the array.'
  })
  /**
   * Enter must not skip to the next step of the wizard.
   * @param {Heard<KeyboardEvent, HTMLElement>} event
   */
  const onKeyDown = event => {
    if (event.key !== 'Enter' || !event.target.matches('input')) return
    event.stopPropagation()
    if (portal && !state.busy) (target ? connect : discover)()
  }
  return h('div', { onKeyDown },
    h('p.quiet.after', 'On the storage array, give this initiator access to a LUN of 64 MiB for the witness, and to one or more LUNs for VMs.'),
    h('div.fields.after',
      h(TextField, { label: 'Portal', hint: 'The address of the storage array, with an optional port.', ...field('portal') }),
      h('span'), h('div', h('button.button', { onClick: discover, disabled: !portal || Boolean(state.busy) }, 'Discover targets')),
      targets.length > 1 && together(h('span'), h('div', targets.map(name =>
        h(Option, { key: name, name: 'target', isChosen: name === target, choose: () => field('target').set(name) }, name)))),
      h(TextField, { label: 'Target', ...field('target') }),
      h(TextField, { label: 'CHAP user', hint: 'Leave the user and secret empty if the target does not use CHAP.', ...field('user') }),
      h(TextField, { label: 'CHAP secret', ...field('secret'), attributes: { type: 'password', autoComplete: 'new-password' } }),
      h('span'), h('div', h('button.button', { onClick: connect, disabled: !portal || !target || Boolean(state.busy) }, 'Connect'))),
    h('p.after', { ref: status, role: 'status', className: state.busy && 'quiet' }, state.busy ?? state.done),
    h(Problem, { text: state.problem }))
}

/** @param {{ text: string }} props */
export const Copy = ({ text }) =>
  navigator.clipboard && h('button.button.is-slim', { onClick: () => navigator.clipboard.writeText(text) }, 'Copy')
