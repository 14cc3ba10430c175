import { takeFromAddress } from './address.js'
import { errorIn } from './errors.js'
import { change, current, until } from './store.js'

const path = '/v1/session'

/** Finds out whether the browser is signed in already, here or at the node that it comes from. */
export async function resumeSession() {
  const pass = takeFromAddress('pass')
  const answer = await fetch(path).catch(() => undefined)
  if (answer?.ok) change({ session: await answer.json() })
  else if (!pass || await begin(`${path}/continue`, { pass })) change({ session: null })
}

/**
 * Looks whether the user may still do what he might: roles change and users are removed while a page is open. Who is signed out signs in again, over the
 * page, and this waits for it.
 */
export async function renewSession() {
  const answer = await fetch(path).catch(() => undefined)
  if (answer?.ok) {
    const session = await answer.json()
    const before = current().session
    if (JSON.stringify(session) !== JSON.stringify(before)) change({ session })
  } else if (answer?.status === 401) await signedInAgain(errorIn(await answer.json().catch(() => undefined)))
}

/**
 * The identity provider and the directory with which users can also sign in.
 * @returns {Promise<SignInWays>}
 */
export const signInMethods = () => fetch(`${path}/ways`).then(answer => answer.json()).catch(() => ({}))

/** @param {string} user @param {string} password @param {string} [code] of a second factor */
export const signIn = (user, password, code) => begin(path, { user, password, code })

/** @param {string} password the present one @param {string} next */
export const changePassword = (password, next) => begin(`${path}/password`, { password, new: next })

/** @typedef {{ text: string, needsCode?: boolean }} Refused why there is no session; needsCode: the password is right */

/**
 * Begins a session.
 * @param {string} path
 * @param {Record<string, string | undefined>} body
 * @returns {Promise<Refused | undefined>}
 */
async function begin(path, body) {
  try {
    const headers = { 'Content-Type': 'application/json', 'Apus-Session': current().session?.token ?? '' }
    const answer = await fetch(path, { method: 'POST', headers, body: JSON.stringify(body) })
    const reply = await answer.json()
    if (!answer.ok) return { text: errorIn(reply) ?? '', needsCode: reply.code === 'code-needed' }
    change({ session: reply, hasSessionEnded: false, whySessionEnded: undefined })
  } catch {
    return { text: 'The node is not responding. Try again, or open the web console of another node.' }
  }
}

export async function signOut() {
  const token = current().session?.token ?? ''
  await fetch(path, { method: 'DELETE', headers: { 'Apus-Session': token } })
  location.reload()  // so that nothing of the cluster stays in the page
}

/** After a node has taken the user for a visitor: waits until he has set up the second factor that he lacks, or else has signed in again. */
export async function admittedAgain() {
  const answer = await fetch(path).catch(() => undefined)
  const session = answer?.ok ? await answer.json().catch(() => undefined) : undefined
  if (!session?.lacksSecondFactor) return signedInAgain()
  change({ session })
  await until(state => !state.session?.lacksSecondFactor)
}

/**
 * Asks the user to sign in, over the page, and waits until that is done.
 * @param {string} [why]
 */
async function signedInAgain(why) {
  change({ hasSessionEnded: true, whySessionEnded: why ?? current().whySessionEnded })
  await until(state => !state.hasSessionEnded)
}

const ranks = { reader: 0, operator: 1, administrator: 2 }

/**
 * Why the signed-in user may not do what needs a role; undefined when he may.
 * @param {Session | null | undefined} session
 * @param {Role} role
 */
export const refusal = (session, role) =>
  machineRefusal(session, role) ?? (session?.seesSomeMachines ? 'Requires access to all VMs.' : undefined)

/**
 * The same for what is about one machine that he sees, and nothing else.
 * @param {Session | null | undefined} session
 * @param {Role} role
 */
export const machineRefusal = (session, role) =>
  session && ranks[session.role] >= ranks[role] ? undefined
    : role === 'administrator' ? 'Requires the administrator role.' : 'Requires the operator or administrator role.'
