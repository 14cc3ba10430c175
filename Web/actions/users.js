import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'

/**
 * What an administrator can do with a user.
 * @param {UserStatus} user
 * @param {Session | null | undefined} session
 * @param {() => void} reload called after a change
 * @returns {Action[][]}
 */
export const userActions = ({ name, signsInWithHost, signsInWithDirectory, hasSecondFactor, needsSecondFactor }, session, reload) => [
  [
    {
      label: 'Edit role or password…', key: 'e', to: pageOf('users', name, 'change'),
      reason: signsInWithDirectory ? 'The directory determines the role and the password.' : undefined,
    },
    { label: 'Create API token…', key: 't', to: pageOf('users', name, 'token'), reason: session?.cluster ? undefined : 'Not available on a standalone node.' },
  ],
  [
    {
      label: needsSecondFactor ? 'Make two-factor authentication optional' : 'Require two-factor authentication', reason: signsInWithHost ? 'The host (PAM) authenticates this user.' : undefined,
      run: () => order(`Changing ${name}`, 'POST', route('users', name), { needsSecondFactor: !needsSecondFactor }).then(reload),
    },
    {
      label: 'Reset two-factor authentication…', run: () => removeFactor(name).then(reload), reason: hasSecondFactor ? undefined : 'The user has not set it up.',
    },
  ],
  [{
    label: 'Remove…', isDangerous: true, run: () => remove(name).then(reload),
    reason: name === session?.user ? 'You cannot remove your own account.' : undefined,
  }],
]

/** @param {string} name */
async function removeFactor(name) {
  const yes = await ask({
    title: `Reset two-factor authentication for ${name}?`, yes: 'Reset', isDangerous: true,
    text: 'Use this if the user has lost both the device and the recovery codes. The password alone is then enough to sign in, ' +
      'so verify the user\'s identity first.',
  })
  if (yes !== undefined) await order(`Resetting two-factor authentication for ${name}`, 'DELETE', route('users', name, 'second-factor'))
}

/** @param {string} name */
async function remove(name) {
  const yes = await ask({
    title: `Remove ${name}?`, yes: 'Remove', isDangerous: true,
    text: `All sessions of ${name} are signed out, and the user's API tokens are revoked.`,
  })
  if (yes !== undefined) await order(`Removing ${name}`, 'DELETE', route('users', name))
}

/** @param {string} user @param {string} label */
export async function removeToken(user, label) {
  const yes = await ask({
    title: `Remove the API token ${label} of ${user}?`, yes: 'Remove', isDangerous: true,
    text: 'Requests that use this token are rejected from now on.',
  })
  if (yes !== undefined) await order(`Removing the API token ${label} of ${user}`, 'DELETE', route('users', user, 'tokens', label))
}
