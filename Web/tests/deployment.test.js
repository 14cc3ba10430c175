import assert from 'node:assert/strict'
import test from 'node:test'
import { bootDevices, effectiveOrder } from '../state/boot-order.js'
import { addressAfter, cloudInitOf, cloudInitProblem, emptyCloudInit, seedForm, withSeed } from '../state/cloud-init.js'
import { deploymentForm, requestOf } from '../state/deployment.js'

test('Addresses count up within their network', () => {
  assert.equal(addressAfter('10.0.0.255/16', 2), '10.0.1.1/16')
  assert.equal(addressAfter('2001:DB8::ffff/64', 1), '2001:db8::1:0/64')
  for (const text of ['10.0.0.255/24', '10.0.0.1', '10.0.0.1/33', '10.0.256.1/8', '1::2::3/64', 'g::1/64', '/8', '']) {
    assert.equal(addressAfter(text, 1), undefined, text)
  }
})

test('A deployment numbers its VMs and keeps the edits of a row', () => {
  const form = deploymentForm({ memoryMiB: 512, vcpus: 1, disks: [], interfaces: [] })
  const cloudInit = { ...emptyCloudInit, address: '192.0.2.9/24' }
  assert.deepEqual(requestOf({ ...form, name: 'web09', count: 3, cloudInit, edits: { 2: { name: 'db', address: '', key: 'k' } } }).vms, [
    { name: 'web09', addresses: ['192.0.2.9/24'], sshKeys: [] },
    { name: 'web10', addresses: ['192.0.2.10/24'], sshKeys: [] },
    { name: 'db', addresses: [], sshKeys: ['k'] },
  ])
  assert.equal(requestOf({ ...form, name: 'web' }).vms[0].name, 'web')
  assert.equal(requestOf({ ...form, name: 'web', count: 500 }).vms[499].name, 'web500')
})

test('A new VM gets a seed only on request, with the static address on its first adapter', () => {
  const adapters = [{ name: 'lan' }, { name: 'wan' }]
  assert.equal(cloudInitOf(emptyCloudInit, adapters), undefined)
  const { sshKeys, network } = cloudInitOf({ ...emptyCloudInit, keys: '# team\r\na\r\n\nb', address: '192.0.2.9/24', gateway: '192.0.2.1' }, adapters)
  const { eth0, eth1 } = JSON.parse(network).ethernets
  assert.deepEqual([sshKeys, eth0.addresses, eth0.routes[0].via, eth1.dhcp4], [['a', 'b'], ['192.0.2.9/24'], '192.0.2.1', true])
  assert.match(cloudInitProblem({ ...emptyCloudInit, keys: 'BEGIN OPENSSH PRIVATE KEY' }), /private key/)
  assert.match(cloudInitProblem({ ...emptyCloudInit, dns: '192.0.2.1, ns1' }), /"ns1"/)
})

test('The boot order has all disks and drives, but only the listed adapters', () => {
  const devices = bootDevices({ disks: [{ name: 'network' }], drives: [{}], interfaces: [{ name: 'lan' }, { name: 'wan' }] })
  assert.deepEqual(effectiveOrder(['removed', 'network.wan'], devices), ['network.wan', 'network', 'cdrom'])
})

test('A cloud-init edit keeps the other settings, and a template stays a template', () => {
  const cloudInit = { instanceID: 'iid-1', user: 'anna', passwordHash: '$6$a$b', sshKeys: ['a', 'b'], userData: '#!/bin/sh\n', network: 'version: 1\n' }
  const vm = { name: 'web', cloudInit }
  const form = { ...seedForm(vm), user: ' ben ' }
  assert.deepEqual(withSeed(form, vm).cloudInit, { ...cloudInit, user: 'ben' })
  assert.equal(withSeed({ ...form, isEnabled: false }, vm).cloudInit, undefined)
  const basis = { ...vm, isTemplate: true }
  assert.deepEqual(withSeed(form, basis), { ...basis, cloudInit: { ...cloudInit, user: 'ben' } })
})
