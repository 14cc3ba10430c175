import { useTitle } from '../frame/page.js'
import { h, useEffect, useState } from '../parts/element.js'
import { HelpLink } from '../parts/help-link.js'
import { useDialog } from '../parts/question.js'
import { Sign } from '../parts/sign.js'
import { signIn, signInMethods } from '../state/session.js'
import { useStore } from '../state/store.js'

const birds = [1, 2, 3, 4, 5]

export function SignInPage() {
  useTitle('Sign in')
  return h('main.signin',
    h('div.sky', { 'aria-hidden': true }, birds.map(bird => h('svg', { key: bird, viewBox: '0 0 32 32' }, h('use', { href: '#apus' })))),
    h(SignInForm, { title: 'Apus console', text: `Connected to ${location.hostname}. You can sign in on any node of the cluster.` }))
}

/** Over what the user was doing. */
export function SignInOver() {
  const why = useStore(state => state.whySessionEnded) ?? 'Your session has ended.'
  return h('dialog.signin-over', { ref: useDialog(), onCancel: event => event.preventDefault(), 'aria-label': 'Sign in again' },
    h(SignInForm, { title: 'Sign in again', text: `${why} Sign in to continue where you left off.` }))
}

/** @param {{ title: string, text: string }} props */
function SignInForm({ title, text }) {
  const [refused, setRefused] = useState(/** @type {import('../state/session.js').Refused | undefined} */ (undefined))
  const [hasCode, setHasCode] = useState(false)
  const [{ provider, hasDirectory }, setMethods] = useState(/** @type {SignInWays} */ ({}))
  useEffect(() => { signInMethods().then(setMethods) }, [])
  const problem = refused && !refused.needsCode
  const [isBusy, setBusy] = useState(false)
  const submit = async (/** @type {Heard<SubmitEvent, HTMLFormElement>} */ event) => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget)
    setBusy(true)
    const refused = await signIn(String(fields.get('user')), String(fields.get('password')), String(fields.get('code') ?? '') || undefined)
    setRefused(refused)
    if (refused?.needsCode) setHasCode(true)
    setBusy(false)
  }
  return h('form.signin-form', { onSubmit: submit },
    h('h1.brand', h('svg', { 'aria-hidden': true }, h('use', { href: '#apus' })), h('span', title)),
    h('p.quiet', text),
    h('label', 'User', h('input.input', { name: 'user', autoComplete: 'username', required: true, autoFocus: true })),
    h('label', 'Password', h('input.input', {
      name: 'password', type: 'password', autoComplete: 'current-password', required: true,
      'aria-invalid': Boolean(problem), 'aria-describedby': problem ? 'problem' : undefined,
    })),
    hasCode && h('label', 'Verification code or recovery code',
      h('input.input', { name: 'code', autoComplete: 'one-time-code', required: true, autoFocus: true })),
    problem && h('p.bad', { id: 'problem', role: 'alert' }, h(Sign, { name: 'bad', tone: 'bad' }), ' ', refused.text),
    h('button.button.is-primary', { disabled: isBusy }, 'Sign in'),
    provider && h('a.button', { href: '/v1/session/provider' }, `Sign in with ${provider}`),
    hasDirectory ? h('p.small.quiet', 'Sign in with your directory account, or as a user of the cluster.') : h('p.small.quiet',
      'Ask an administrator for an account. To create the first account, run on a node: ',
      h('code', 'apus user add NAME --role administrator')),
    h(HelpLink, { topic: 'sign-in' }))
}
