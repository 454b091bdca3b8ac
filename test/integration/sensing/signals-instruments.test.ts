import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { expect } from 'chai'
import { eventually, Stage } from '../../helpers/processes.ts'
import { makeConfiguration, startPmu, STATION } from '../../helpers/sensing/pmu.ts'
import { makeWav } from '../../helpers/sensing/wav.ts'

describe('signals from instruments', () => {
  let stage: Stage
  let node: Awaited<ReturnType<Stage['run']>>
  let pmu: Awaited<ReturnType<typeof startPmu>>
  before(async () => {
    stage = await Stage.open()
    pmu = await startPmu()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test,small'])
    node = await stage.run('one')
  })
  after(async () => {
    pmu.close()
    await stage.close()
  })
  const signal = (...args: string[]) => stage.kairos('one', ['signal', ...args])
  const show = (name: string) => stage.json('one', ['signal', name])
  async function awaitReadings(name: string): Promise<void> {
    const { readings } = (await show(name)).input
    await eventually('more readings arrive', async () => (await show(name)).input.readings > readings + 20)
  }
  async function saveWav(name: string, bytes: Buffer): Promise<string> {
    await writeFile(stage.path(name), bytes)
    return stage.path(name)
  }

  it('reads a PMU through a new configuration, a lost connection and a restart', async () => {
    const add = (...flags: string[]) => signal('add', 'grid', '--pmu', pmu.url, ...flags)
    expect((await add()).stderr).to.include('--pmu-id')
    expect((await add('--pmu-id', '7', '--channel', 'VC')).stderr).to.include('1 IA, 2 VA, 3 VB')
    expect((await add('--pmu-id', '7', '--chain')).code).to.equal(0)
    await awaitReadings('grid')
    await eventually('the frequency is known', async () => (await show('grid')).sites[0].frequency ?? false)
    const { rhythmHz, input, sites } = await show('grid')
    expect(sites[0].frequency.hz).to.be.closeTo(49.3, 0.001)
    expect(sites[0].value).to.be.closeTo(200 * Math.SQRT2, 2)
    expect({ rhythmHz, ...input }).to.include({
      rhythmHz: 50,
      source: pmu.url,
      times: 'utc',
      reads: 'North VA',
      bad: 0,
    })
    pmu.stations = [{ ...STATION, format: 15, channels: ['VB', 'VC', 'VA'] }]
    await awaitReadings('grid')
    pmu.hangUp()
    await awaitReadings('grid')
    await node.stop()
    node = await stage.run('one')
    await awaitReadings('grid')
    expect((await show('grid')).input).to.include({ reads: 'North VA', bad: 0 })
    await signal('rm', 'grid')
    await eventually('the connection is closed', async () => pmu.sockets.size === 0)
  })

  it('feeds a signal from WAV, lets a newer feed take over, and reports a cut file', async () => {
    const long = await saveWav('long.wav', makeWav({ rate: 2000, seconds: 120, channels: 2 }))
    expect((await signal('feed', 'hum', long)).stderr).to.include('signal add hum --push')
    await signal('add', 'hum', '--push', '--rhythm', '50Hz')
    const older = signal('feed', 'hum', long, '--channel', 'right')
    await eventually('the wave is measured', async () => Math.abs((await show('hum')).sites[0].value - 0.5) < 0.05)
    expect((await show('hum')).input).to.include({ times: 'count', dropped: 0 })
    const cut = await signal('feed', 'hum', await saveWav('cut.wav', makeWav().subarray(0, 1044)))
    expect(cut.code).to.equal(3)
    expect(cut.stderr).to.include('cut off: it holds 500 of 1000 samples; fed 0.5 s')
    expect((await older).stderr).to.include('another stream now feeds')
    expect((await signal('feed', 'hum', await saveWav('raw', Buffer.alloc(99)))).stderr).to.include('WAV header')
    const raw = await stage.json('one', ['signal', 'feed', 'hum', stage.path('raw'), '--raw', '1000'])
    expect(raw).to.include({ readings: 49, rateHz: 1000 })
    expect((await signal('feed', 'hum', await saveWav('slow', makeWav({ rate: 80 })))).stderr).to.include('cannot show')
  })

  it('lets a secret feed its own signal and no other, until the signal is removed', async () => {
    const { token } = await stage.json('one', ['signal', 'add', 'card', '--push', '--rhythm', '50Hz'])
    await signal('add', 'card2', '--push', '--rhythm', '50Hz')
    const file = await saveWav('short', Buffer.alloc(100))
    const feed = (name: string) => signal('feed', name, file, '--raw', '1000', '--token', token)
    expect((await feed('card')).code).to.equal(0)
    expect((await feed('card2')).stderr).to.include('E_FORBIDDEN')
    expect((await signal('rm', 'card', '--token', token)).stderr).to.include('E_UNAUTHORIZED')
    await signal('rm', 'card')
    expect((await feed('card')).stderr).to.include('E_UNAUTHORIZED')
  })

  it('does not blame the ID code when a PMU that has answered hangs up', async () => {
    let connections = 0
    const server = createServer((socket) =>
      socket
        .on('error', () => undefined)
        .resume()
        .end(connections++ === 0 ? makeConfiguration([STATION]) : ''),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    try {
      const url = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`
      await signal('add', 'flaky', '--pmu', url, '--rhythm', '50Hz')
      await eventually('the node has tried again', async () => connections > 2)
      expect((await signal('flaky')).stdout).to.include('has closed the connection')
      await signal('rm', 'flaky')
    } finally {
      server.close()
    }
  })

  it('still shows signals that are named feed or events', async () => {
    expect((await signal('feed')).code).to.equal(128)
    for (const name of ['feed', 'events']) {
      await signal('add', name, '--push', '--level')
      for (const args of [[name], ['show', name], [name, '--reference', 'one']])
        expect(await stage.json('one', ['signal', ...args])).to.include({ name, kind: 'level' })
    }
  })
})
