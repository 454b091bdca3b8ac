import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { ClockMesh } from '../helpers/sensing/clock-mesh.ts'

const MINUTE_MS = 60_000

// All times in this file are virtual.
describe('a mesh with a witness and no sensor', function () {
  this.timeout(36_000_000)
  let mesh: ClockMesh
  const json = (name: string, line: string) => mesh.stage.json<any>(name, line.split(' '))
  const rows = async (name: string, line: string) =>
    (await mesh.did(name, ...line.split(' '), '--json'))
      .split('\n')
      .filter(Boolean)
      .map((row) => JSON.parse(row))
  const events = async (name: string, type: string) =>
    (await rows(name, 'journal ls --kind event --limit 1000')).filter((row) => row.type === type)
  const firing = (id: string) =>
    eventually(
      `the witness raises ${id}`,
      async () => (await json('eye', 'alert ls')).alerts.find((one) => one.id === id && one.state === 'firing'),
      5 * MINUTE_MS,
    )
  before(async () => {
    mesh = await ClockMesh.found('desk')
    await mesh.join('nas', 'desk')
    await mesh.join('eye', 'desk', '--role', 'witness')
    await mesh.shows('nas', /^T_global +1\.00 +locked/m)
  })
  after(() => mesh.stage.close())

  it('records the T_sync of the clock with a call, and counts the writes that it leaves out', async () => {
    await mesh.did('nas', 'member', 'label', 'nas', 'rack=r1')
    const { state } = (await rows('nas', 'journal ls --kind call')).at(-1)
    expect(state).to.include({ source: 'clocks', before: 1, after: 1 })
    expect(state.epoch).to.be.above(0)
    expect(await events('nas', 'calls')).to.eql([])
    for (const value of ['a', 'b', 'c']) await mesh.did('nas', 'kv', 'set', 'key', value)
    await delay(2.5 * MINUTE_MS)
    const counted = await events('nas', 'calls')
    expect(counted.reduce((sum, { data }) => sum + data.writes, 0)).to.equal(3)
    expect(counted.length).to.be.within(1, 2)
  })

  it('shows a gathering on another node, also while the announcer is away, until it is cancelled', async () => {
    await mesh.did('nas', 'glyph', 'add', '--included')
    const { id } = await json('nas', 'practice gather resonance --at 1h --for 10m')
    const listed = async () => (await json('desk', 'practice gatherings')).gatherings.map((one) => [one.id, one.node])
    expect(await listed()).to.eql([[id, 'nas']])
    await mesh.stop('nas')
    expect(await listed()).to.eql([[id, 'nas']])
    expect((await firing('unheard/nas')).text).to.include('no longer hears nas')
    await mesh.run('nas')
    await mesh.did('nas', 'practice', 'cancel', id)
    await eventually('it is gone', async () => (await listed()).length === 0, MINUTE_MS)
  })

  it('raises a halted chain on the witness', async () => {
    await mesh.stop('desk', 'SIGKILL')
    await firing('chain-halted')
    await mesh.run('desk')
    const { upSeconds, spanSeconds } = await json('desk', 'witness status')
    expect(spanSeconds - upSeconds).to.be.above(60)
    expect(upSeconds).to.be.above(0)
  })
})
