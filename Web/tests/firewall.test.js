import assert from 'node:assert/strict'
import { test } from 'node:test'
import { adapterFirewallFormOf, ruleSetFormOf, ruleSetOf, ruleSetProblems, traceRequestOf, withFirewall } from '../state/firewall.js'

const sent = value => JSON.parse(JSON.stringify(value))

test('A rule set survives its form, and empty lines are not rules', () => {
  const ruleSet = { name: 'web', description: 'Shop', priority: 0, tags: ['a', 'b'], rules: ['in accept tcp port 80,443', 'out drop'] }
  const form = ruleSetFormOf(ruleSet)
  assert.deepEqual(ruleSetOf({ ...form, rules: `\n ${form.rules}\r\n\n` }), ruleSet)
  assert.deepEqual(ruleSetProblems(form, []), {})
  assert.deepEqual(Object.keys(ruleSetProblems({ ...form, priority: '', tags: 'a/b' }, ['web'])), ['name', 'tags', 'priority'])
})

test('An empty form removes all firewall settings of an adapter', () => {
  const plain = { name: 'lan', mac: '52:54:00:00:00:01', bridge: 'br0' }
  const filtered = { ...plain, inboundPolicy: 'accept', outboundPolicy: 'drop', ruleSets: ['a', 'b'], rules: ['in drop udp port 1,2'] }
  assert.deepEqual(withFirewall(plain, adapterFirewallFormOf(filtered)), filtered)
  assert.deepEqual(sent(withFirewall(filtered, adapterFirewallFormOf(plain))), plain)
})

test('A trace has only the fields of its protocol', () => {
  const form = { adapter: 'lan', direction: 'in', ipProtocol: 'udp', source: '::1', destination: '::2', port: '53', sourcePort: '', icmpType: '' }
  const addresses = { direction: 'in', source: '::1', destination: '::2' }
  assert.deepEqual(sent(traceRequestOf(form).packet), { ...addresses, ipProtocol: 17, port: 53 })
  assert.deepEqual(traceRequestOf({ ...form, ipProtocol: 'icmp' }).packet, { ...addresses, ipProtocol: 58, icmpType: 128 })
  for (const part of [{ port: '65536' }, { port: '' }, { sourcePort: 'x' }, { source: ' ' }]) assert.equal(traceRequestOf({ ...form, ...part }), undefined)
})
