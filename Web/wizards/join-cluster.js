import { h, together, useEffect, useState } from '../parts/element.js'
import { useNow } from '../parts/now.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { renewSession } from '../state/session.js'
import { useStore } from '../state/store.js'
import { moment } from '../words/times.js'
import { Copy, sharedStorageStep } from './connect-san.js'
import { CertificateNote } from './formation.js'
import { Close, Problem, ShellLine, Wizard } from './wizard.js'

const tokenRequest = { lifetimeSeconds: 3600 }
const membershipRefresh = 3000

/**
 * Prepares this host, and shows the join token with which a cluster adds it.
 * @param {{ node: string }} props
 */
export function JoinCluster({ node }) {
  const cluster = useStore(state => state.session?.cluster)
  const joined = {
    title: 'Done', buttons: () => h(Close, { to: pageOf(), word: 'Open cluster' }), show: () => together(
      h('p', `${node} is a member of cluster ${cluster}.`),
      h('p.quiet', 'To create a join token for another host, select Join cluster in the web console of that host.')),
  }
  return h(Wizard, { title: 'Join cluster', note: node, cancel: pageOf(), steps: cluster ? [joined] : [
    sharedStorageStep(node),
    { title: 'Join token', show: () => h(JoinToken, { node }), buttons: () => h(Close, { to: pageOf(), note: 'The token remains valid if you leave.' }) },
  ] })
}

/** @param {{ node: string }} props */
function JoinToken({ node }) {
  const [count, setCount] = useState(0)
  const { answer: reply, problem } = /** @type {Answer<TokenReply>} */ (useAnswer(route('membership', 'token'), count, tokenRequest))
  const now = useNow(membershipRefresh)
  useEffect(() => { renewSession() }, [now])
  return together(
    h('p', 'Copy this token, and enter it in the web console of another host: under ', h('b', 'Create cluster'),
      ' for a new cluster, or under ', h('b', 'Add node'), ' for an existing one.'),
    !reply && !problem && h('p.quiet', 'Loading…'),
    reply && together(
      h('p', h('code.join-token-text', reply.token)),
      h('p.row', h(Copy, { text: reply.token }), h('button.button.is-slim', { onClick: () => setCount(count + 1) }, 'Create new token'),
        h('span.quiet', `You can use it once, until ${moment(reply.expires)}.`)),
      h('p.after', `After ${node} has joined, sign in with a user of the cluster.`)),
    h(Problem, { text: problem }),
    h(CertificateNote),
    h(ShellLine, { command: 'apus node token' }))
}
