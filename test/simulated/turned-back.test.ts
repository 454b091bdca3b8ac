// Every way to a new generation of a cell must refuse beside a living member, and must hold back all access.
import { existsSync } from 'node:fs'
import { cp, readFile, rm } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { WAYS_BACK } from '../helpers/cell/ways-back.ts'
import { eventually } from '../helpers/processes.ts'

const NODES = ['desk', 'laptop', 'nas', 'phone', 'friend', 'guest']
const HELD = [
  'node nas',
  'node phone',
  'cell friend',
  'public site',
  'name report',
  'keys shared/*',
  'hosting friend',
  'hosting mesh',
]

describe('a cell whose time is turned back', function () {
  this.timeout(600_000)
  let mesh: Household
  let [site, first] = ['', '']
  const path = (...names: string[]) => mesh.stage.path(...names)
  const add = async (at, input, ...flags) => (await mesh.stage.did(at, ['add', '-', '-Q', ...flags], { input })).trim()
  const fails = async (at, ...args) => {
    const { code, stderr } = await mesh.kairos(at, ...args, '--timeout', '20s')
    expect(code, `${args.join(' ')} on ${at}`).not.to.equal(0)
    return stderr
  }
  const listShares = async (at = 'laptop') => {
    await mesh.succeeds(at, 'share', 'ls')
    return (await mesh.json(at, 'share', 'ls')).shares
  }
  const listWaiting = async () =>
    (await listShares()).flatMap(({ kind, name, label, isUnconfirmed }) =>
      isUnconfirmed ? `${kind} ${label ?? name}` : [],
    )

  /** Takes a way on the stopped laptop, or in its emptied directory. */
  async function take({ words, isEmpty }) {
    if (isEmpty) await rm(path('laptop'), { recursive: true })
    return mesh.kairos('laptop', ...words.replace('FILE', path('backup')).split(' '), '--yes')
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const name of ['laptop', 'nas']) await mesh.join(name, 'desk', '--sleeps')
    await mesh.join('phone', 'desk', '--role', 'light')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue')
    await mesh.admit('friend', 'desk')
    await mesh.join('guest', 'desk', '--cell', 'guest', '--rights', 'issue')
    site = await add('laptop', 'my site', '--pin')
    await mesh.did('laptop', 'pin', 'add', site, '--public', '--name', 'site', '--wait')
    first = await add('laptop', 'first report', '--pin')
    await mesh.succeeds('laptop', 'name', 'set', 'report', first, '--share', 'friend')
    await mesh.succeeds('laptop', 'name', 'set', 'report', await add('laptop', 'second report', '--pin'))
    await mesh.did('laptop', 'kv', 'set', 'shared/price', '12')
    for (const cell of ['friend', 'mesh']) await mesh.did('laptop', 'host', 'allow', cell, '--space', '1MiB')
    for (const name of ['friend', 'guest', 'nas', 'phone']) await mesh.connect(name, 'laptop')
    await mesh.did('laptop', 'backup', '-o', path('backup'))
    for (const name of NODES) await mesh.keepAddress(name)
    await mesh.stage.stopAllBut([])
    for (const name of NODES) await cp(path(name), path(`${name}-saved`), { recursive: true })
  })
  afterEach(async () => {
    await mesh.stage.stopAllBut([])
    for (const name of NODES) {
      await rm(path(name), { recursive: true, force: true })
      await cp(path(`${name}-saved`), path(name), { recursive: true })
    }
  })
  after(() => mesh.close())

  for (const way of WAYS_BACK) {
    if (way.besideLiving !== undefined)
      it(`gets no second history beside a living member from ${way.title}`, async () => {
        for (const name of ['desk', 'friend']) await mesh.run(name)
        const { stdout, stderr } = await take(way)
        expect(stdout + stderr).to.match(way.besideLiving)
        expect(existsSync(path('laptop', way.isEmpty ? 'node.key' : 'cell.old-1'))).to.equal(false)
        await mesh.succeeds('desk', 'kv', 'set', 'still', 'one cell')
      })

    it(`holds back all access after ${way.title}`, async () => {
      const { stdout, stderr } = await take(way)
      expect(stdout + stderr).to.match(/share\s+confirm/)
      await mesh.run('laptop')
      expect(await listWaiting()).to.include.members(HELD)
      expect((await listShares()).filter(({ end, isUnconfirmed }) => end !== null && !isUnconfirmed)).to.deep.equal([])
      expect((await mesh.json('laptop', 'pin', 'ls')).pins.filter((pin) => pin.public)).to.deep.equal([])
      await mesh.run('phone')
      expect(await mesh.dial('phone', 'laptop')).to.include('E_MEMBER_UNCONFIRMED')
    })
  }

  it('gives an unconfirmed full node nothing, and tells it why', async () => {
    await mesh.did('laptop', 'cell', 'recover', '--rm', 'desk', '--yes')
    for (const name of ['laptop', 'nas']) await mesh.run(name)
    const secret = await add('laptop', 'written since', '--pin')
    await mesh.connect('nas', 'laptop')
    await fails('nas', 'cat', secret)
    expect((await mesh.kairos('nas', 'recover', '--yes')).stdout).to.match(/share\s+confirm/)
    await mesh.end('nas')
    await mesh.did('nas', 'cell', 'rejoin', '--yes')
    await mesh.run('nas')
    await mesh.connect('nas', 'laptop')
    await fails('nas', 'kv', 'get', 'shared/price')
    await mesh.did('laptop', 'share', 'confirm', 'node', 'nas')
    await mesh.succeeds('nas', 'kv', 'get', 'shared/price')
    expect(await mesh.did('nas', 'cat', secret)).to.equal('written since')
  })

  it('tells a member that was away during a restore that it is held back', async () => {
    await take(WAYS_BACK[0])
    for (const name of ['laptop', 'desk']) await mesh.run(name)
    await mesh.connect('desk', 'laptop')
    const doctor = async () => (await mesh.kairos('desk', 'doctor', '--all')).stdout
    await eventually('the old member knows', async () => /share\s+confirm/.test(await doctor()))
  })

  it('is approved by another operator, who gets each thing only when it is confirmed', async () => {
    await mesh.run('friend')
    const { line } = await mesh.json('laptop', 'recover', '--lost', 'desk', '--yes')
    for (const name of ['laptop', 'guest']) await mesh.run(name)
    await mesh.connect('laptop', 'friend')
    await mesh.did('friend', 'recover', '--accept', line, '--yes')
    await mesh.signers('friend', ['laptop', 'friend'])

    const open = await add('laptop', 'for the mesh', '--pin', '--share', 'mesh')
    await mesh.connect('guest', 'laptop')
    for (const name of ['friend', 'guest']) await fails(name, 'cat', open)
    await mesh.did('laptop', 'share', 'confirm', 'cell', 'friend')
    expect(await mesh.did('friend', 'cat', open)).to.equal('for the mesh')
    expect(await listWaiting())
      .to.include('cell guest')
      .and.not.include('cell friend')

    const { cell } = await mesh.json('laptop', 'id')
    const price = ['kv', 'get', 'shared/price', '--cell', cell]
    expect(await fails('friend', ...price)).to.match(/share\s+confirm/)
    await mesh.did('laptop', 'share', 'confirm', 'keys')
    await mesh.succeeds('friend', ...price)

    const kept = await add('friend', 'keep this', '--pin')
    const hostedBytes = async () => (await mesh.json('laptop', 'host', 'ls')).guests[0].usedBytes
    await mesh.kairos('friend', 'pin', 'add', kept, '--with', cell)
    await eventually('the tenant is told', async () =>
      /has\s+not\s+confirmed/.test((await mesh.kairos('friend', 'pin', 'status', kept)).stdout),
    )
    expect(await hostedBytes()).to.equal(0)

    await mesh.did('laptop', 'name', 'set', 'report', await add('laptop', 'third report', '--pin'))
    for (const what of [`@${cell}/report`, first]) await fails('friend', 'cat', what)
    await mesh.did('laptop', 'share', 'confirm')
    expect(await listWaiting()).to.deep.equal([])
    await mesh.succeeds('friend', 'cat', first)
    await mesh.succeeds('friend', 'pin', 'add', kept, '--with', cell, '--wait')
    await mesh.connect('guest', 'laptop')
    await mesh.succeeds('guest', 'cat', open)
  })

  it('lets a backup be tried beside the cell, which the trial cannot reach', async () => {
    for (const name of ['desk', 'laptop']) await mesh.run(name)
    expect(await fails('trial', 'restore', path('backup'))).to.include('--try')
    expect(await mesh.json('trial', 'restore', path('backup'), '--try')).to.include({ isNewMesh: true })
    expect(await readFile(path('trial', 'config.yaml'), 'utf8')).not.to.include('/p2p/')
    expect(JSON.parse(await readFile(path('trial', 'genesis'), 'utf8'))).to.include({ name: 'trial' })
    expect(await fails('nas', 'restore', path('backup'), '--try', '--yes')).to.include('only in an empty directory')
    await mesh.run('trial')
    await mesh.succeeds('trial', 'kv', 'set', 'shared/price', '99')
    expect(await mesh.did('trial', 'cat', '@report')).to.equal('second report')
    expect((await mesh.json('trial', 'pin', 'ls')).pins.filter((pin) => pin.public)).to.deep.equal([])
    for (const [from, to] of [
      ['trial', 'desk'],
      ['desk', 'trial'],
    ])
      expect(await mesh.dial(from, to)).not.to.equal('')
    await mesh.succeeds('laptop', 'kv', 'set', 'after', '1')
    expect((await mesh.did('desk', 'kv', 'get', 'shared/price')).trim()).to.equal('12')
  })
})
