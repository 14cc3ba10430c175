import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isValidRule, newRule, parseRule, parseRules, ruleProblems, ruleText } from '../state/firewall-rule.js'
import { adapterFirewallFormOf, ruleSetFormOf, ruleSetOf, ruleSetProblems, traceRequestOf, withFirewall } from '../state/firewall.js'

const sent = value => JSON.parse(JSON.stringify(value))

test('A rule set survives its form', () => {
  const ruleSet = { name: 'web', description: 'Shop', priority: 0, tags: ['a', 'b'], rules: ['in accept tcp port 80,443', 'out drop'] }
  const form = ruleSetFormOf(ruleSet)
  assert.deepEqual(ruleSetOf(form), ruleSet)
  assert.deepEqual(ruleSetProblems(form, []), {})
  assert.deepEqual(Object.keys(ruleSetProblems({ ...form, priority: '', tags: 'a/b' }, ['web'])), ['name', 'tags', 'priority'])
})

test('An empty form removes all firewall settings of an adapter', () => {
  const plain = { name: 'lan', mac: '52:54:00:00:00:01', bridge: 'br0' }
  const filtered = { ...plain, inboundPolicy: 'accept', outboundPolicy: 'drop', ruleSets: ['a', 'b'], rules: ['in drop udp port 1,2'] }
  assert.deepEqual(withFirewall(plain, adapterFirewallFormOf(filtered)), filtered)
  assert.deepEqual(sent(withFirewall(filtered, adapterFirewallFormOf(plain))), plain)
})

test('A rule survives its row', () => {
  for (const text of [
    'in accept', 'out drop 99 to 2001:db8::/32,::1', 'in accept icmpv6 type 128', 'in drop gre from 0.0.0.0/0',
    'in accept tcp port 80,8000-8099 source-port 0-1023 from 192.0.2.0/24 to 198.51.100.7 # Ticket #12: <b>RDP</b> from  HQ',
  ]) {
    assert.equal(ruleText(parseRule(text)), text)
    assert.ok(isValidRule(parseRule(text)), text)
  }
  assert.equal(ruleText(parseRule('IN Accept 6 from 10.0.0.0/8 port 22#SSH')), 'in accept tcp port 22 from 10.0.0.0/8 # SSH')
})

test('A row accepts spaces in lists, and omits the fields of other protocols', () => {
  const row = { ...newRule, ports: ' 80, 443 8000 - 8099,', icmpType: '8', protocolNumber: 'x' }
  assert.equal(ruleText(row), 'in accept tcp port 80,443,8000-8099')
  assert.equal(ruleText({ ...row, protocol: 'icmp' }), 'in accept icmp type 8')
  assert.deepEqual(ruleProblems({ ...row, protocol: '', ports: 'ssh' }), {})
})

test('Each mistake is reported at its field', () => {
  const cases = [
    ...['65536', '90-80', '1-2-3', '-1', 'ssh', ',', '22 from 1.2.3.4', '22#', Array(65).fill(1).join()].map(ports => ['ports', { ports }]),
    ...['192.0.2', '192.0.2.256', '192.0.02.1', '10.0.0.0/33', '10.0.0.0/', '1::2::3', '::/129', 'fe80::1%eth0', 'any', '::1, 10.0.0.1']
      .map(source => ['source', { source }]),
    ['sourcePorts', { sourcePorts: 'x' }], ['destination', { source: '::1', destination: '10.0.0.1' }],
    ['protocol', { protocol: 'icmp', source: '::1' }], ['protocol', { protocol: 'number', protocolNumber: '58', destination: '10.0.0.1' }],
    ['protocolNumber', { protocol: 'number' }], ['icmpType', { protocol: 'icmp', icmpType: '256' }],
    ['comment', { comment: 'x'.repeat(201) }], ['comment', { comment: 'a\tb' }],
  ]
  for (const [field, part] of cases) assert.deepEqual(Object.keys(ruleProblems({ ...newRule, ...part })), [field], JSON.stringify(part))
})

test('An address with host bits gets both corrections', () => {
  assert.deepEqual(ruleProblems({ ...newRule, source: '192.0.2.77/26' }), { source: 'Use 192.0.2.77 for one address, or 192.0.2.64/26 for its network.' })
  assert.match(ruleProblems({ ...newRule, source: '2001:db8::1/64' }).source, /or 2001:db8::\/64 for/)
})

test('Pasted text is rejected if a row would match more than the text', () => {
  const lines = ['in allow', 'in accept port 22', 'in accept tcp type 8', 'in accept tcp port', 'in accept tcp port ,', 'in drop tcp port 1 port 2', 'in drop constructor 1']
  for (const line of lines) assert.equal(parseRules(`# Web\n\n${line}`).problem, `Line 3 is not a valid rule: ${line}`)
  assert.deepEqual(parseRules(' in drop\r\n\nout drop udp\n').rows.map(ruleText), ['in drop', 'out drop udp'])
})

test('A trace has only the fields of its protocol', () => {
  const form = { adapter: 'lan', direction: 'in', ipProtocol: 'udp', source: '::1', destination: '::2', port: '53', sourcePort: '', icmpType: '' }
  const addresses = { direction: 'in', source: '::1', destination: '::2' }
  assert.deepEqual(sent(traceRequestOf(form).packet), { ...addresses, ipProtocol: 17, port: 53 })
  assert.deepEqual(traceRequestOf({ ...form, ipProtocol: 'icmp' }).packet, { ...addresses, ipProtocol: 58, icmpType: 128 })
  for (const part of [{ port: '65536' }, { port: '' }, { sourcePort: 'x' }, { source: ' ' }]) assert.equal(traceRequestOf({ ...form, ...part }), undefined)
})
