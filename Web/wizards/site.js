import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { typedList, typedMappings } from '../state/replication.js'
import { Missing } from '../views/missing.js'
import { isOperatorName } from '../words/names.js'
import { mappingText } from '../words/replication.js'
import { moment } from '../words/times.js'
import { Close, Problem, Wizard, reloadable, useStep } from './wizard.js'

const back = pageOf('replication')
const gibibyte = 2 ** 30
const addressField = { label: 'Addresses', hint: 'Nodes of the other site, separated by commas. The default TCP port is 7062.' }

/**
 * The fields for the resources that the other site can use in this cluster.
 * @param {SiteGrant} [current]
 */
function useGrant(current) {
  const [typed, setTyped] = useState(/** @type {{ quota?: string, networks?: string, volumes?: string, allowsMoves?: boolean }} */ ({}))
  const {
    quota = current ? String(current.quotaBytes / gibibyte) : '', networks = mappingText(current?.networks), volumes = mappingText(current?.volumes),
    allowsMoves = current?.allowsMoves ?? false,
  } = typed
  const grant = {
    quotaBytes: Math.round(Number(quota) * gibibyte), networks: typedMappings(networks, current?.networks),
    volumes: typedMappings(volumes, current?.volumes), allowsMoves,
  }
  const fields = together(
    h(TextField, {
      label: 'Quota', hint: 'Space in this cluster for replicas from the other site. Failback and moves need it too.', value: quota,
      set: quota => setTyped({ ...typed, quota }), unit: 'GiB',
    }),
    h(TextField, {
      label: 'Network mappings', hint: 'REMOTE=LOCAL, separated by commas. Example: lan=br0', value: networks,
      set: networks => setTyped({ ...typed, networks }),
    }),
    h(TextField, {
      label: 'Volume mappings', hint: 'REMOTE=LOCAL, separated by commas. Example: csv1=csv2', value: volumes,
      set: volumes => setTyped({ ...typed, volumes }),
    }))
  const moves = h(CheckField, {
    label: 'Allow the other site to move VMs here', hint: 'A move starts the VM here and discards its older recovery points.',
    isOn: allowsMoves, set: allowsMoves => setTyped({ ...typed, allowsMoves }),
  })
  return { grant, fields, moves, isValid: Boolean(quota && grant.quotaBytes >= 0 && grant.networks && grant.volumes) }
}

/** Creates a one-time pairing token, and shows it once. */
export function CreateSiteToken() {
  const { goTo } = useStep()
  const { grant, fields, moves, isValid } = useGrant()
  const [problem, setProblem] = useState('')
  const [reply, setReply] = useState(/** @type {SiteTokenReply | undefined} */ (undefined))
  const create = async () => {
    const created = await order('Creating a pairing token', 'POST', route('site-tokens'), grant, { refused: setProblem })
    setReply(created)
    if (created) goTo(2)
  }
  return h(Wizard, { title: 'Create pairing token', cancel: back, steps: [
    { title: 'Resources', word: 'Create token', next: create, isReady: isValid, show: () => together(
      h('p', 'The cluster that uses the token can store replicas here, within these limits. It gets no other access.'),
      h('div.fields', fields), moves, h(Problem, { text: problem })) },
    { title: 'Token', buttons: () => h(Close, { to: back }), show: () => reply && together(
      h('p', `At the other site, select "Pair with a site" and enter this token. It works once, until ${moment(reply.expires)}.`),
      h('p.shell-line', 'Token', h('code', reply.token),
        navigator.clipboard && h('button.button.is-slim', { onClick: () => navigator.clipboard.writeText(reply.token) }, 'Copy'))) },
  ] })
}

/** Pairs with the cluster that has created a token. */
export function AddSite() {
  const { grant, fields, moves, isValid } = useGrant()
  const [name, setName] = useState('')
  const [addresses, setAddresses] = useState('')
  const [token, setToken] = useState('')
  const [problem, setProblem] = useState('')
  const request = { name, token: token.trim(), settings: { ...grant, addresses: typedList(addresses) } }
  return h(Wizard, { title: 'Pair with a site', cancel: back, steps: [{
    title: 'Site', word: 'Pair', isReady: isValid && isOperatorName(name) && Boolean(request.token && request.settings.addresses.length),
    next: () => order(`Pairing with ${name}`, 'POST', route('sites'), request, { refused: setProblem, accepted: () => go(back) }),
    show: () => together(
      h('div.fields',
        h(TextField, { label: 'Site name', value: name, set: setName, attributes: { autoFocus: true, placeholder: 'dr' } }),
        h(TextField, { ...addressField, value: addresses, set: setAddresses }),
        h(TextField, { label: 'Pairing token', hint: 'Create it at the other site.', value: token, set: setToken }),
        fields),
      moves,
      h(Problem, { text: problem })),
  }] })
}

export const EditSite = reloadable(EditSiteForm)

/** @param {{ name: string, reload: () => void }} props */
function EditSiteForm({ name, reload }) {
  const { answer: sites, problem: loadProblem } = /** @type {Answer<SiteStatus[]>} */ (useAnswer(route('sites')))
  const site = sites?.find(site => site.name === name)
  const { grant, fields, moves, isValid } = useGrant(site?.grant)
  const [addresses, setAddresses] = useState(/** @type {string | undefined} */ (undefined))
  const [ifUnreachable, setPolicy] = useState(/** @type {string | undefined} */ (undefined))
  const [problem, setProblem] = useState('')
  if (sites && !site) return h(Missing, { what: 'site', name })
  const request = { ...grant, ifUnreachable, addresses: addresses === undefined ? undefined : typedList(addresses) }
  return h(Wizard, { title: `Edit site ${name}`, cancel: back, steps: [{
    title: 'Settings', word: 'Save', isReady: isValid,
    next: () => order(`Changing the site ${name}`, 'POST', route('sites', name), request,
      { revision: site?.revision, refused: setProblem, accepted: () => go(back) }),
    show: () => !site ? h('p.quiet', linked(loadProblem) ?? 'Loading…') : together(
      h('div.fields',
        h(TextField, { ...addressField, value: addresses ?? site.addresses.join(', '), set: setAddresses }),
        fields,
        h(ChoiceField, {
          label: 'If unreachable', value: ifUnreachable ?? site.ifUnreachable, set: setPolicy,
          hint: 'Whether replicated VMs start while the site cannot confirm that it has not taken them over.',
          options: [['auto', 'Start, except after a full outage'], ['start', 'Always start'], ['wait', 'Wait for confirmation']],
        })),
      moves,
      h(Problem, { text: problem, reload })),
  }] })
}
