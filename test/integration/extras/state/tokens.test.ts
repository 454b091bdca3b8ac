import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('capability tokens in a cell', () => {
  let cell: RealCell
  let cid: string
  const did = async (node: string, ...args: string[]) => (await cell.stage.did(node, args)).trim()
  const create = (node: string, subject: string, ...flags: string[]) => did(node, 'token', 'create', subject, ...flags)
  const allow = (...rights: string[]) => rights.flatMap((right) => ['--allow', right])
  const urlOf = async (node: string) => (await readFile(cell.stage.path(node, 'api'), 'utf8')).trim()
  const ownerOf = async (node: string) => (await readFile(cell.stage.path(node, 'api.token'), 'utf8')).trim()
  const open = async (node: string, path: string, authorization: string) =>
    fetch(`${await urlOf(node)}/api/v1/${path}`, { headers: { authorization } })
  const setPolicy = (input: string) => cell.stage.kairos('a', ['policy', 'set', '-'], { input })

  async function refused(code: number, says: string, node: string, ...args: string[]) {
    const ended = await cell.stage.kairos(node, args)
    expect(ended.stderr.replace(/\s+/g, ' ')).to.include(says)
    expect(ended.code, ended.stderr).to.equal(code)
    return ended.stderr
  }

  before(async () => {
    cell = await RealCell.of(3)
    cid = (await cell.stage.did('a', ['add', '-Q', '-'], { input: 'hello' })).trim()
    for (const name of ['secret', 'prod', 'site-old']) await did('a', 'name', 'set', name, cid)
  })
  after(() => cell.close())

  it('work on every member at once, within their prefixes, and the journal names the subject', async () => {
    const token = await create('a', 'shop', ...allow('name.set:site-', 'name.read:site-'))
    await did('b', '--token', token, 'name', 'set', 'site-a', cid)
    await refused(8, 'shop may not name.set other', 'b', '--token', token, 'name', 'set', 'other', cid)
    await refused(8, 'only the owner', 'b', '--token', token, 'token', 'create', 'more', '--allow', 'pin.read')
    const reader = await did('none', 'token', 'narrow', token, '--only', 'name.read:site-a', '--for', '5m')
    expect(await did('none', 'token', 'show', reader)).to.match(/^shop may name\.read site-a until 2/)
    expect(await did('c', '--token', reader, 'name', 'get', 'site-a')).to.equal(cid)
    await refused(8, 'narrowed to name.read site-a', 'c', '--token', reader, 'name', 'set', 'site-a', cid)
    await refused(8, 'does not allow name.set', 'none', 'token', 'narrow', reader, '--only', 'name.set')
    await eventually('the call is in the journal', async () =>
      (await did('b', 'journal', 'ls', '--json')).includes('token:shop'),
    )
  })

  it('are accepted as a basic password and after "Token"', async () => {
    const token = await create('a', 'plain', ...allow('pin.read'))
    for (const header of [`Token ${token}`, `Basic ${btoa(`anybody:${token}`)}`])
      expect((await open('b', 'pins', header)).status).to.equal(200)
    expect((await open('b', 'pins', `Basic ${btoa('anybody:wrong')}`)).status).to.equal(401)
  })

  it('are blamed by doctor if they do not allow it, and the node is not', async () => {
    const token = await create('a', 'narrow', ...allow('pin.read'))
    const { stdout, code } = await cell.stage.kairos('a', ['--token', token, 'doctor'])
    expect(stdout.match(/^BAD +\w+: \w+/gm)).to.deep.equal(['BAD   token: E_FORBIDDEN'])
    expect(code).to.equal(5)
  })

  it('are enough for the verbs of their actions', async () => {
    const token = await create('a', 'files', ...allow('content.add', 'content.read', 'pin.write', 'pin.read'))
    const added = (await cell.stage.did('a', ['--token', token, 'add', '-Q', '--pin', '-'], { input: 'mine' })).trim()
    for (const verb of ['cat', 'stat', 'pin add', 'pin status', 'pin ls', 'pin rm'])
      await did('a', '--token', token, ...verb.split(' '), added)
    const adder = await create('a', 'adder', ...allow('content.add'))
    const pinning = await cell.stage.kairos('a', ['--token', adder, 'add', '--pin', '-'], { input: 'x' })
    expect(pinning.stderr).to.include('may not pin.write')
  })

  it('reveal no name outside their prefixes', async () => {
    const { cell: own } = JSON.parse(await did('a', 'id', '--json'))
    const rights = ['name.read:site-', 'name.read:sec-', `name.read:${own}`, 'name.set:site-', 'content.read']
    const token = await create('a', 'reader', ...allow(...rights))
    await did('a', 'pin', 'add', '@secret', '--follow')
    for (const path of ['names', 'names?limit=1', 'names/export', 'names/followed'])
      expect(await (await open('a', path, `Bearer ${token}`)).text(), path).not.to.match(/secret|prod/)
    expect(await did('a', '--token', token, 'name', 'ls')).to.include('site-old')
    expect(await did('a', '--token', token, 'cat', '@site-old')).to.equal('hello')
    for (const args of [
      ['cat', '@secret'],
      ['cat', `@${own}/secret`],
      ['name', 'get', `${own}/secret`],
      ['name', 'set', 'site-b', '@secret'],
    ])
      await refused(8, 'may not name.read secret', 'a', '--token', token, ...args)
    expect(await refused(4, 'sec-et', 'a', '--token', token, 'name', 'get', 'sec-et')).not.to.include('secret')
  })

  it('see only their own events, until a revocation on another member ends the stream', async () => {
    const token = await create('a', 'watcher', ...allow('event.read', 'name.read:site-', 'journal.read'))
    const narrowed = await did('none', 'token', 'narrow', token, '--for', '1h')
    const journal = await open('b', 'journal?follow=true', `Bearer ${narrowed}`)
    const events = (await open('b', 'events', `Bearer ${narrowed}`)).body!.pipeThrough(new TextDecoderStream())
    for (const name of ['hidden', 'site-seen']) await did('b', 'name', 'set', name, cid)
    let text = ''
    for await (const chunk of events) {
      text += chunk
      if (chunk.includes('site-seen')) await did('a', 'token', 'revoke', 'watcher')
    }
    expect(text.match(/^event: .*/gm)).to.deep.equal(['event: name'])
    expect(text).not.to.include('hidden')
    expect(JSON.parse((await journal.text()).trim().split('\n').at(-1)!).error.message).to.equal(
      'the token was revoked',
    )
    await refused(8, 'was revoked', 'b', '--token', token, 'name', 'ls')
  })

  it('end their streams when they expire', async () => {
    const token = await create('a', 'brief', ...allow('event.read'))
    const response = await eventually('a stream opens in time', async () => {
      const brief = await did('none', 'token', 'narrow', token, '--for', '500ms')
      const opened = await open('a', 'events', `Bearer ${brief}`)
      return opened.ok && opened
    })
    expect(await response.text()).to.include('kairos events')
  })

  it('are renewed under the same id, unless they were narrowed or not made for it', async () => {
    const token = await create('a', 'daemon', ...allow('pin.read'), '--for', '1h', '--renew-for', '1d')
    const renewed = JSON.parse(await did('b', 'token', 'refresh', token, '--json'))
    expect(renewed.id).to.equal(JSON.parse(await did('none', 'token', 'show', token, '--json')).id)
    for (const one of [token, renewed.token]) await did('c', '--token', one, 'pin', 'ls')
    await refused(4, 'narrowed', 'a', 'token', 'refresh', await did('none', 'token', 'narrow', token, '--for', '1m'))
    await refused(4, 'without --renew-for', 'a', 'token', 'refresh', await create('a', 'once', ...allow('pin.read')))
    await did('a', 'token', 'revoke', renewed.id)
    for (const one of [token, renewed.token]) await refused(8, 'was revoked', 'a', '--token', one, 'pin', 'ls')
  })

  it('cannot flood the cell with renewals', async () => {
    let token = await create('a', 'eager', ...allow('pin.read'), '--for', '1d', '--renew-for', '9d')
    const url = `${await urlOf('a')}/api/v1/tokens/refresh`
    const renew = async () => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
      return (await fetch(url, { method: 'POST', headers, body: '{}' })).json()
    }
    for (let count = 0; count < 32; count++) token = (await renew()).token
    expect((await renew()).error.code).to.equal('E_TOKEN_BUSY')
    expect((await open('a', 'pins', `Bearer ${token}`)).status).to.equal(200)
  })

  it('lose an open stream that a new policy forbids', async () => {
    const token = await create('a', 'auditor', ...allow('journal.read'))
    const journal = await open('a', 'journal?follow=true', `Bearer ${token}`)
    await setPolicy('forbid (principal == App::"auditor", action, resource);')
    await did('a', 'name', 'set', 'unseen', cid)
    const text = await journal.text()
    expect(text).not.to.include('unseen')
    expect(JSON.parse(text.trim().split('\n').at(-1)!).error.message).to.include('of the policy forbids')
    await setPolicy('')
  })

  it('are not issued for rights that could allow nothing', async () => {
    await refused(3, 'did you mean pin.read?', 'a', 'token', 'create', 'x', '--allow', 'pins.read')
    await refused(3, 'cannot be limited to a prefix', 'a', 'token', 'create', 'x', '--allow', 'pin.write:a')
    const headers = { authorization: `Bearer ${await ownerOf('a')}`, 'content-type': 'application/json' }
    const statusOf = async (right: string) => {
      const body = JSON.stringify({ subject: 'x', allow: [right] })
      return (await fetch(`${await urlOf('a')}/api/v1/tokens/create`, { method: 'POST', headers, body })).status
    }
    for (const action of ['job.run', 'time.stamp', 'status.read', 'content.add', 'pin.outside'])
      expect(await statusOf(`${action}:a`), action).to.equal(400)
    expect(await statusOf('pin.write:requests')).to.equal(200)
    await refused(3, 'empty prefix', 'a', 'token', 'create', 'x', '--allow', 'name.set:')
    await refused(4, 'no token with the subject or id', 'a', 'token', 'revoke', 'nobody')
    await refused(8, 'limit of 4096', 'a', '--token', 'A'.repeat(5000), 'pin', 'ls')
  })

  it('obey the policy, which names its rule and exempts the owner', async () => {
    const [deploy, other] = await Promise.all(['deploy', 'other'].map((one) => create('a', one, ...allow('name.set'))))
    const rule = `// Only one program deploys.
      forbid (principal, action == Action::"name.set", resource == Area::"prod")
      unless { principal == App::"deploy" };\n`
    expect((await setPolicy(rule)).stdout).to.include('1 rule')
    expect(await cell.stage.did('b', ['policy', 'get'])).to.equal(rule)
    await refused(8, 'rule 1 (line 2) of the policy forbids', 'b', '--token', other, 'name', 'set', 'prod', cid)
    await did('b', '--token', other, 'name', 'set', 'test', cid)
    await did('b', '--token', deploy, 'name', 'set', 'prod', cid)
    await did('b', 'name', 'set', 'prod', cid)
    expect((await setPolicy(rule.replace('name.set', 'name.sett'))).stderr).to.match(/line 2: .*name\.sett/)
    expect((await cell.stage.kairos('b', ['policy', 'check', 'other', 'name.set', 'prod'])).code).to.equal(8)
    const noise = Array.from(crypto.getRandomValues(new Uint8Array(65_000)), (byte) => 33 + (byte % 94))
    expect((await setPolicy(`${rule}//${Buffer.from(noise)}`)).code, 'the largest policy').to.equal(0)
    expect((await setPolicy(' '.repeat(65_537))).stderr).to.include('64 KiB')
    await setPolicy('')
    await did('a', '--token', other, 'name', 'set', 'prod', cid)
  })

  it('end with a stolen member that issued them, survive a restart, and are void after a recovery', async () => {
    const [ofA, ofC] = await Promise.all(['a', 'c'].map((node) => create(node, `of-${node}`, ...allow('name.read'))))
    await did('a', '--token', ofC, 'name', 'ls')
    await did('a', 'members', 'rm', 'c', '--stolen')
    await refused(8, 'was removed', 'a', '--token', ofC, 'name', 'ls')
    await cell.stage.stopAllBut([])
    await cell.stage.run('a')
    await did('a', '--token', ofA, 'name', 'ls', '--stale')
    await cell.stage.stopAllBut([])
    await did('a', 'cell', 'recover', '--yes')
    await cell.stage.run('a')
    await refused(8, 'recovered or restored', 'a', '--token', ofA, 'name', 'ls', '--stale')
    await eventually('a leads', async () => (await cell.stage.kairos('a', ['token', 'ls'])).stdout.includes('void'))
    await did('a', '--token', await create('a', 'fresh', ...allow('name.read')), 'name', 'ls')
  })

  it('are void after a restore', async () => {
    const token = await create('a', 'saved', ...allow('name.read'))
    await did('a', 'backup', '-o', cell.stage.path('backup'))
    await cell.stage.stopAllBut([])
    await did('restored', 'restore', cell.stage.path('backup'))
    await cell.stage.run('restored')
    await refused(8, 'recovered or restored', 'restored', '--token', token, 'name', 'ls', '--stale')
  })
})
