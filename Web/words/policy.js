/** The labels of the drain actions. */
export const drainActions = {
  live: 'Live migration', quick: 'Quick migration', save: 'Save until the node is resumed', stop: 'Shut down until the node is resumed',
}

/** @param {Pick<MachinePolicy, 'departure' | 'savesOnDrain'>} [policy] */
export const drainActionOf = policy => policy?.departure === 'stop' && policy.savesOnDrain ? 'save' : policy?.departure ?? 'live'

/**
 * Describes the drain action of a VM, with its downtime limit if one is set.
 * @param {MachinePolicy} [policy]
 */
export function drainLabel(policy) {
  const action = drainActionOf(policy)
  const limit = action === 'live' && policy?.drainDowntimeMilliseconds
  return drainActions[action] + (limit ? `, downtime limit ${limit / 1000} s` : '')
}

/** The labels of the readiness checks. */
export const readinessKinds = {
  running: 'The VM is running', agent: 'The guest agent responds', port: 'A TCP port is open', delay: 'A delay has passed',
}

/**
 * Splits a readiness setting such as `port:389` or `120s`.
 * @returns {{ kind: keyof typeof readinessKinds, value: string }}
 */
export function parseReadiness(text = 'running') {
  if (text === 'running' || text === 'agent') return { kind: text, value: '' }
  return text.startsWith('port:') ? { kind: 'port', value: text.slice('port:'.length) } : { kind: 'delay', value: text.slice(0, -1) }
}

/** @param {string} text a readiness setting */
export function readinessLabel(text) {
  const { kind, value } = parseReadiness(text)
  return kind === 'port' ? `TCP port ${value} is open` : kind === 'delay' ? `${value} s have passed` : readinessKinds[kind]
}

/**
 * Warns about a port check that has an address but no subnet. The node then sends it from an address outside the guest's network.
 * @param {string} [text] a readiness setting
 */
export function readinessWarning(text = '') {
  const [, address, port] = /^port:([\d.]+)(?:\/3[12])?:(\d+)$/.exec(text) ?? []
  return address && `This check fails if the guest has no default gateway. Add the prefix length of its subnet, such as ${address}/24:${port}.`
}
