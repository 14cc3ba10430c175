import { validate } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { moment } from '../words/times.js'
import { Steps, createMachine, form, makeVolume } from './first-steps.js'

const secondsOfWord = 3600

/** A node that belongs to no cluster: it can form one, or be taken into one. */
export function NoCluster() {
  const session = useStore(state => state.session)
  const { answer: membership } = /** @type {Answer<Membership>} */ (useAnswer(route('membership')))
  const isFree = !membership || membership.state === 'free'
  const mayNot = refusal(session, 'administrator')
  return h(Page, {
    title: session?.node ?? 'This node', note: 'Standalone node', shell: 'apus cluster create NAME',
    actions: [[{ label: form.word, key: 'c', to: form.to, reason: mayNot }, validate(session)]],
  },
    h(Heading, { title: `${session?.node} is a standalone node`, note: isFree ? 'Create a cluster, or add this node to an existing cluster.' : membership?.note }),
    h(Steps, { done: 0, steps: [form, makeVolume, createMachine] }),
    h('section',
      h('h2.subhead', 'Join an existing cluster'),
      h('p', 'Create a join token here. Then enter it in the web console of the cluster under ', h('b', 'Add node'), '. You can use the token only once.'),
      h(NodeWord, { mayNot })))
}

/** @param {{ mayNot?: string }} props */
function NodeWord({ mayNot }) {
  const [word, setWord] = useState(/** @type {TokenReply | undefined} */ (undefined))
  const make = async () => setWord(await order('Creating a join token', 'POST', route('membership', 'token'), { lifetimeSeconds: secondsOfWord }))
  return h('p.row.after', word ? together(h('code', word.token), h('span.quiet', `valid until ${moment(word.expires)}`))
    : h('button.button', { onClick: make, disabled: Boolean(mayNot), title: mayNot }, 'Create join token'))
}
