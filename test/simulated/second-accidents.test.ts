import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { kairosHere } from '../helpers/here.ts'
import { ended, startKairos } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { processes } from '../simulation/system/process/process.ts'

describe('a household with a second accident', function () {
  this.timeout(300_000)
  let mesh: Household
  beforeEach(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
  })
  afterEach(() => mesh.close())

  it('exports no removal of a pin that a twice recovered laptop has made without the desktop', async () => {
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.succeeds('laptop', 'kv', 'set', 'shared', '1')
    for (const name of ['desk', 'laptop']) await mesh.end(name)
    await mesh.did('laptop', 'cell', 'recover', '--yes')
    await mesh.run('laptop')
    await mesh.succeeds('laptop', 'kv', 'set', 'shared', '2')
    const cid = (await mesh.stage.did('laptop', ['add', '-', '-Q', '--pin'], { input: 'new work' })).trim()
    await mesh.end('laptop')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'kv', 'set', 'meanwhile', '1')
    await mesh.end('desk')
    await mesh.did('laptop', 'cell', 'recover', '--yes')
    await mesh.did('desk', 'cell', 'rejoin', '--yes')
    for (const name of ['laptop', 'desk']) await mesh.run(name)
    await mesh.succeeds('laptop', 'share', 'confirm')
    await eventually('the desktop has its export', async () =>
      (await mesh.kairos('desk', 'doctor', '--all')).stdout.includes('.jsonl'),
    )
    const { problems, losses } = await mesh.json('desk', 'recover', '--import', '--dry-run')
    expect(problems[0]).to.match(/lacks: \d keys?\./)
    expect(losses.join()).not.to.include(cid)
  })

  it('lets a returning node vote only after its trial, so that an interruption does not stop the cell', async () => {
    const countVoters = async () =>
      (await mesh.json('desk', 'members', '--stale')).members.filter(({ status }) => status === 'voter').length
    await mesh.join('nas', 'desk')
    await eventually('both vote', async () => (await countVoters()) === 2)
    for (const name of ['nas', 'desk']) await mesh.end(name)
    await mesh.did('desk', 'cell', 'recover', '--yes')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'kv', 'set', 'before', '1')
    await mesh.did('desk', 'share', 'confirm')
    const interrupt = new AbortController()
    let hasEnded = false
    const recovery = kairosHere(['--path', mesh.stage.path('nas'), 'recover', '--yes'], {}, interrupt.signal)
    void recovery.finally(() => (hasEnded = true))
    const isOnTrial = () => existsSync(mesh.stage.path('nas', 'cell.trial'))
    // The vote follows the admission within milliseconds, so the usual pace of looks would miss that moment.
    const isDue = async () => hasEnded || (await countVoters()) === 2
    while (!isOnTrial() && !hasEnded) await delay(10)
    while (!(await isDue())) await delay(10)
    expect(isOnTrial()).to.equal(false)
    interrupt.abort()
    await recovery
    await mesh.run('nas')
    await mesh.succeeds('desk', 'kv', 'set', 'after', '1')
    await eventually('both vote again', async () => (await countVoters()) === 2)
  })

  it('lets a returning node pass its trial although its machine stalls for a minute', async () => {
    await mesh.join('nas', 'desk')
    await mesh.signers('desk', ['desk', 'nas'])
    for (const name of ['nas', 'desk']) await mesh.end(name)
    await mesh.did('desk', 'cell', 'recover', '--yes')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'kv', 'set', 'before', '1')
    await mesh.did('desk', 'share', 'confirm')
    const child = startKairos(['--path', mesh.stage.path('nas'), 'recover', '--yes'])
    const end = ended(child)
    const findMachine = (name) => [...processes.values()].find(({ machine }) => machine.name === name)!.machine
    const [nas, desk] = [findMachine('nas'), findMachine('desk')]
    while (!existsSync(mesh.stage.path('nas', 'cell.trial'))) await delay(1)
    // The leader is held back until the trial has taken its first look, and answers only after the stall.
    desk.pause()
    await delay(2000)
    nas.pause()
    await delay(60_000)
    nas.resume()
    await delay(2000)
    desk.resume()
    const { stdout, stderr } = await end
    expect(stdout, stderr).to.include('join the history of desk')
    expect(stderr).not.to.include('E_NO_QUORUM')
    await mesh.run('nas')
    await mesh.succeeds('nas', 'kv', 'get', 'before')
  })

  for (const [how, lines] of [
    ['in one command', [['--backup', 'FILE', '--stolen', 'desk']]],
    [
      'after a restore',
      [
        ['--backup', 'FILE'],
        ['--stolen', 'desk'],
      ],
    ],
  ] as const)
    it(`continues its stolen only node under a new key ${how}`, async () => {
      await mesh.succeeds('desk', 'kv', 'set', 'work', 'kept')
      const [stolen, file] = [await mesh.peerId('desk'), mesh.stage.path('backup')]
      await mesh.did('desk', 'backup', '-o', file)
      await mesh.end('desk')
      for (const line of lines)
        await mesh.did('spare', 'recover', '--yes', ...line.map((one) => one.replace('FILE', file)))
      await mesh.run('spare')
      expect(await mesh.peerId('spare')).not.to.equal(stolen)
      await mesh.succeeds('spare', 'kv', 'set', 'more', '1')
      expect(await mesh.did('spare', 'kv', 'get', 'work')).to.include('kept')
      await mesh.run('desk')
      expect(await mesh.dial('desk', 'spare')).to.include('E_CERT_REVOKED')
    })
})
