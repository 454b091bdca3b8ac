import { expect } from 'chai'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { lockHolder } from '../../../node/base/storage/lock.ts'
import { BIN, startKairos } from '../../helpers/kairos.ts'
import { needs } from '../../helpers/systems.ts'
import { eventually, isRunning, pidOf, Stage } from '../../helpers/processes.ts'
import { standInManagers } from '../../helpers/service-managers.ts'

const TEST = ['--profile', 'test']

describe('kairos up', function () {
  this.timeout(300_000)
  let stage: Stage
  let managers: Awaited<ReturnType<typeof standInManagers>>
  const options = () => ({ bin: BIN, env: managers.env })
  const up = (node: string, ...args: string[]) => stage.kairos(node, ['up', ...args], options())
  /** For a call that starts no process, which can therefore run in this one. */
  const upHere = (node: string, ...args: string[]) => stage.kairos(node, ['up', ...args], { env: managers.env })
  const stop = (node: string) => stage.kairos(node, ['stop'], { env: managers.env })
  const supervisorOf = (node: string) => lockHolder(stage.path(node, 'service.lock'))

  before(async function () {
    needs(this, 'Linux')
    stage = await Stage.open()
    managers = await standInManagers(stage.path('home'))
  })
  after(async () => {
    if (stage === undefined) return
    await Promise.all(['desk', 'nas', 'unit', 'taken', 'gone'].map(stop))
    await stage.close()
  })

  it('installs a service that outlives the login, and waits for its node', async () => {
    const coming = upHere('unit', '--name', 'unit', ...TEST)
    await eventually('the unit starts', async () => (await managers.calls().catch(() => [])).join().includes(' start '))
    // This is what systemd does with the unit.
    await stage.run('unit')
    const { code, stdout } = await coming
    expect(code).to.equal(0)
    expect(stdout).to.match(/^Created .*\nThe node runs as a service\.\n/)
    expect(await managers.calls()).to.include(`loginctl --no-ask-password enable-linger ${process.getuid!()}`)
    expect((await stop('unit')).stderr).to.include('The service stays installed')
  })

  it('creates a mesh, and runs the node in the background where there is no service manager', async () => {
    await managers.refuse('Failed to connect to bus')
    const { code, stdout, stderr } = await up('desk', '--name', 'desk', ...TEST)
    expect(code, stderr).to.equal(0)
    expect(stdout)
      .to.match(/^Created the mesh "desk".*\nThe node runs in the background/)
      .and.match(/no service manager runs.*\nNext: kairos .*invite\n$/)
    expect(await stage.json('desk', ['status'])).to.include({ ready: true })
  })

  it('can be repeated, and leaves the running node alone', async () => {
    const pid = await pidOf(stage.path('desk'))
    const again = JSON.parse((await upHere('desk', '--name', 'desk', ...TEST, '--json')).stdout)
    expect(again).to.include({ outcome: 'existing', runs: 'background', wasRunning: true, ready: true })
    expect(await pidOf(stage.path('desk'))).to.equal(pid)
  })

  it('never replaces a node, not even one that is alone in its mesh', async () => {
    const genesis = await readFile(stage.path('unit', 'genesis'), 'utf8')
    const ticket = (await stage.did('desk', ['invite', '-q'])).trim()
    for (const args of [[ticket], ['--name', 'other'], ['--cell', 'other']]) {
      const { code, stderr } = await upHere('unit', ...args)
      expect([code, stderr.split(':')[0]]).to.deep.equal([4, 'error E_ALREADY_MEMBER'])
    }
    expect(await readFile(stage.path('unit', 'genesis'), 'utf8')).to.equal(genesis)
  })

  it('says that a new ticket cannot bring a removed node back', async () => {
    const invite = async () => (await stage.did('desk', ['invite', '--role', 'witness', '-q'])).trim()
    expect((await up('gone', await invite(), '--name', 'gone', '--no-service', ...TEST)).code).to.equal(0)
    await stage.did('desk', ['member', 'rm', 'gone'])
    await stop('gone')
    const { code, stderr } = await up('gone', await invite(), '--no-service')
    await stop('gone')
    expect([code, stderr.includes('was removed from the mesh')], stderr).to.deep.equal([4, true])
  })

  it('refuses flags that do not fit, and a damaged ticket, before it creates anything', async () => {
    for (const [args, code, says] of [
      [['kairos1abc', '--cell', 'x'], 128, '--cell applies only to a new mesh'],
      [['--dry-run'], 128, '--dry-run needs a ticket'],
      [['--role', 'light'], 128, 'kairos invite --role light'],
      [['kairos1abc'], 3, 'E_TICKET_ALTERED'],
      [['--listen', '/ip4/127.0.0.1/tcp/0', 'kairos1abc'], 3, 'E_TICKET_ALTERED'],
    ] as const) {
      const ended = await upHere('none', ...args)
      expect([ended.code, ended.stderr.includes(says)], ended.stderr).to.deep.equal([code, true])
    }
    expect(existsSync(stage.path('none', 'node.key'))).to.equal(false)
  })

  it('finishes a join that was killed, even without its ticket', async () => {
    const ticket = (await stage.did('desk', ['invite', '--role', 'light', '-q'])).trim()
    const desk = (await pidOf(stage.path('desk')))!
    process.kill(desk, 'SIGSTOP')
    try {
      const args = ['--path', stage.path('nas'), 'up', ticket, '--name', 'nas', ...TEST]
      const first = stage.watch(startKairos(args, options()))
      await first.until('the key is made', () => existsSync(stage.path('nas', 'node.key')))
      await first.stop('SIGKILL')
    } finally {
      process.kill(desk, 'SIGCONT')
    }
    const { code, stdout, stderr } = await up('nas', '--no-service')
    expect(code, stderr).to.equal(0)
    expect(stdout).to.match(/^Joined the mesh "desk" as nas, a light node\.\n.*background.*\nNext: kairos .*status\n$/)
    // This is what a kill at the very end of the join leaves.
    await writeFile(stage.path('nas', 'joining'), JSON.stringify({ ticket, flags: {} }))
    expect((await upHere('nas', ticket)).stdout).to.include('is already in the mesh')
    expect(existsSync(stage.path('nas', 'joining'))).to.equal(false)
  })

  it('stops a node that has crashed and is about to be restarted', async () => {
    const [node, supervisor] = [(await pidOf(stage.path('nas')))!, (await supervisorOf('nas'))!]
    process.kill(node, 'SIGKILL')
    await eventually('the node has died', async () => !(await isRunning(node)))
    expect((await stop('nas')).code).to.equal(0)
    await eventually('the supervisor has ended', async () => !(await isRunning(supervisor)))
    expect(await lockHolder(stage.path('nas', 'lock'))).to.equal(undefined)
    expect((await stop('nas')).code).to.equal(2)
  })

  it('leaves no node behind when its supervisor is killed', async () => {
    const node = (await pidOf(stage.path('desk')))!
    process.kill((await supervisorOf('desk'))!, 'SIGKILL')
    await eventually('the node has ended', async () => !(await isRunning(node)))
  })

  it('reports why the node cannot start, and leaves nothing running', async () => {
    const other = createServer().listen(0, '127.0.0.1')
    await once(other, 'listening')
    try {
      await mkdir(stage.path('taken'), { mode: 0o700 })
      const config = `api:\n  port: ${(other.address() as AddressInfo).port}\n`
      await writeFile(stage.path('taken', 'config.yaml'), config, { mode: 0o600 })
      const { code, stdout, stderr } = await up('taken', '--listen', '/ip4/127.0.0.1/tcp/0')
      expect([code, stdout]).to.deep.equal([1, ''])
      expect(stderr).to.match(/^error E_PORT_TAKEN: /)
      expect(await supervisorOf('taken')).to.equal(undefined)
    } finally {
      other.close()
    }
  })
})
