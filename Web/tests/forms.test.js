import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPlanForm, repositoryRequestOf } from '../state/backup-plan.js'
import { directoryFormOf, directorySettingsOf } from '../state/directory-form.js'
import { networkFormOf, networkOf, networkProblems } from '../state/network-form.js'
import { readinessWarning } from '../words/policy.js'

const sent = value => JSON.parse(JSON.stringify(value))

test('The network form preserves a network, and accepts exactly the VLAN IDs 2 to 4094', () => {
  assert.deepEqual(sent(networkOf(networkFormOf({ name: 'local' }))), { name: 'local' })
  for (let vlan = 1; vlan <= 4096; vlan++) {
    const network = { name: 'office', uplink: 'bond0', vlan, isIsolated: true, note: 'second floor' }
    assert.deepEqual(networkOf(networkFormOf(network)), network)
    assert.equal('vlan' in networkProblems(networkFormOf(network), []), vlan < 2 || vlan > 4094)
  }
})

test('The network form marks the invalid field', () => {
  const form = networkFormOf({ name: 'office', uplink: 'bond0', vlan: 20 })
  for (const [key, value] of [['name', 'a b'], ['name', ' DMZ '], ['uplink', ' '], ['vlan', '0'], ['vlan', '2o'], ['vlan', '1e2']]) {
    assert.deepEqual(Object.keys(networkProblems({ ...form, [key]: value }, ['dmz'])), [key], value)
  }
})

test('A repository request has only the fields that its location uses', () => {
  const form = { ...newPlanForm, key: 'k', user: 'u', password: 'p', region: 'eu' }
  assert.deepEqual(sent(repositoryRequestOf({ ...form, repository: ' /mnt/nas ' })), { location: '/mnt/nas', key: 'k' })
  assert.deepEqual(sent(repositoryRequestOf({ ...form, repository: 's3:https://example.org/b' })),
    { location: 's3:https://example.org/b', key: 'k', login: { user: 'u', password: 'p' }, s3: { region: 'eu' } })
})

test('A port check with an address but no subnet has a warning', () => {
  for (const text of ['port:192.0.2.5:389', 'port:192.0.2.5/32:389']) assert.match(readinessWarning(text), /192\.0\.2\.5\/24:389/)
  for (const text of [undefined, 'agent', '60s', 'port:389', 'port:192.0.2.5/24:389']) assert.equal(readinessWarning(text), undefined)
})

test('The directory form preserves the settings, and sends no hidden or empty field', () => {
  const settings = {
    schema: 'ldap', servers: ['ldaps://a', 'ldap://b'], baseDN: 'dc=org', bindDN: 'cn=apus,dc=org', caCertificates: 'PEM\n', userAttribute: 'cn',
    userFilter: '(a=b)', requiresSecondFactor: true, checkIntervalSeconds: 5, gracePeriodSeconds: 10,
    groups: [{ name: 'cn=a,dc=org', role: 'operator', tags: ['bar', 'shop'] }, { name: 'VM Admins', role: 'administrator' }],
  }
  const form = directoryFormOf(settings)
  assert.deepEqual(sent(directorySettingsOf(form)), settings)
  const groups = [{ name: 'a', role: 'administrator', tags: 'shop' }, { name: ' ', role: 'reader', tags: '' }]
  assert.deepEqual(sent(directorySettingsOf({ ...directoryFormOf(), userAttribute: 'cn', groups })),
    { schema: 'active-directory', servers: [], baseDN: '', bindDN: '', groups: [{ name: 'a', role: 'administrator' }] })
})
