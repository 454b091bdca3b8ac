import { expect } from 'chai'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { upkeepCell } from '../../helpers/cell/upkeep-cell.ts'

describe('stops, faults and low power in a cell of three', function () {
  this.timeout(LONGEST_START_MS)
  const { cell, kairos, did, rows, refusal } = upkeepCell({ KAIROS_CHAOS_ENABLED: 'true' })
  const height = async (node: string) => (await cell().get(node, 'status')).chain.height

  it('refuses to stop the holder of a pin’s only copy, unless a pause is allowed', async () => {
    await did('b', 'stable', '--wait')
    const flags = ['--pin', '--rmin', '1', '--rmax', '1', '--wait']
    const cid = (await cell().stage.did('c', ['add', '-Q', '-', ...flags], { input: 'one copy' }))
      .trim()
      .split('\n')
      .at(-1)
    expect(await refusal('a', 'stable', '--without', 'c')).to.include(`c holds the only copy of the pin ${cid}`)
    expect(await refusal('c', 'chaos', 'delay', '--for', '1s')).to.include('a fault is not safe now')
    await did('a', 'stable', '--without', 'c', '--allow-pause', '--dry-run', '--wait')
    await did('a', 'pin', 'rm', cid)
  })

  it('hands the chain over before its only validator stops, and lets nobody else stop meanwhile', async () => {
    await did('a', 'validators', 'move', 'policy', 'idleEpochMs=2s')
    expect(await did('b', 'stable', '--without', 'a', '--wait')).to.include('other members vote on epochs')
    await cell().end('a')
    const stoppedAt = await height('b')
    await eventually('epochs go on', async () => (await height('b')) >= stoppedAt + 2)
    await cell().leader()
    expect(await refusal('b', 'stable', '--without', 'c')).to.include('would lose its quorum: a does not answer')
    expect(await refusal('b', 'stable')).to.include('a does not answer')
    await cell().run('a')
    await eventually('the lease ends', async () => (await cell().labels('b', 'a')).stopping === undefined)
    await eventually(
      'a is the validator again',
      async () => (await cell().get('a', 'status')).chain.role === 'validator',
    )
  })

  it('injects each fault for a while, shows it in the status, and reports the recovery', async () => {
    const effects = {
      isolate: async () => (await cell().get('c', 'status')).peers.connected === 0,
      delay: async () => (await rows('c', 'peers', 'ping', 'b', '--count', '1'))[0].roundTripMs >= 200,
      skew: async () => (await cell().get('c', 'time')).hostAheadMs > 4000,
      mute: async () => (await cell().get('c', 'status')).coherence === null,
      'slow-disk': async () => {
        await cell().setLabel('b', 'b', 'x', 'y')
        return (await cell().status('c')).counters.slowFlushes > 0
      },
    }
    for (const [kind, hasEffect] of Object.entries(effects)) {
      await did('c', 'stable', '--without', 'c', '--dry-run', '--wait')
      const told = rows('c', 'chaos', kind, '--for', '5m')
      const isShown = async () =>
        /until/.test((await cell().get('c', 'status')).lines.find(({ label }) => label === 'chaos').text)
      await Promise.race([told, eventually(kind, async () => (await isShown()) && (await hasEffect()))])
      expect(await kairos('c', 'chaos', 'skew')).to.include({ code: 4 })
      await did('c', 'chaos', 'stop')
      expect((await told).at(-1).recoverySeconds, kind).to.be.a('number')
    }
    expect(await cell().labels('a', 'c')).to.deep.equal({})
  })

  it('has a light node in low power keep two peers and catch up, and refuses low power on a voter', async () => {
    const ticket = (await did('a', 'invite', '--role', 'light', '--allow', 'all', '-q')).trim()
    await did('low', 'join', ticket, '--name', 'low', '--profile', 'test')
    const before = await height('a')
    const { node } = await cell().stage.run('low', { KAIROS_POWER: 'low' })
    await eventually('it has the epochs', () => node.operations.mesh.summary().height >= before)
    await eventually('it has two peers', async () => (await node.operations.status()).peers.connected === 2)
    const { tasks } = await cell().stage.json('low', ['tasks'])
    expect(tasks.find(({ name }) => name === 'measure clocks').everyMs).to.equal(60_000)
    await cell().end('c')
    expect((await cell().stage.refusal('c', {}, { KAIROS_POWER: 'low' })).stderr).to.include('only for light nodes')
  })
})
