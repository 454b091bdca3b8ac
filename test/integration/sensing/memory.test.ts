import { expect } from 'chai'
import { readFile, writeFile } from 'node:fs/promises'
import { document, eventually, Stage } from '../../helpers/processes.ts'

describe('a node with the source document’s configuration that is stopped and killed', () => {
  let stage, node, signal
  const run = async () => (node = await stage.runApart('one'))
  const memory = (time) => stage.kairos('one', ['memory', new Date(time).toISOString()])
  const master = async () => (await document(stage.path('one'), 'coherence')).master

  /** Pushes a perfect rhythm from `fromMs` until now, and returns the Master's |T| once it has a value. */
  function feed(fromMs) {
    let ms = fromMs
    return eventually('the Master has a value', async () => {
      let body = ''
      for (const now = Date.now(); ms < now; ms += 2)
        body += `mains value=${Math.cos((Math.PI * (ms % 20)) / 10).toFixed(2)} ${ms}\n`
      const api = (await readFile(stage.path('one', 'api'), 'utf8')).trim()
      await fetch(`${api}/write?precision=ms&p=${signal.token}`, { method: 'POST', body })
      const value = await master()
      return value !== null && Math.hypot(...value.t)
    })
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    const source = await readFile(new URL('../../fixtures/config/becomingone.yaml', import.meta.url), 'utf8')
    // The file names a directory and hosts that are not ours.
    const local = source.replace(/\/home\/[^"]*/, 'seed-memory').replace('mesh_enabled: true', 'mesh_enabled: false')
    await writeFile(stage.path('one', 'becomingone.yaml'), local)
    await run()
    const line = 'signal add mains --push --rhythm 50Hz --rate 500 --times utc --chain --window 2h'
    signal = await stage.json('one', line.split(' '))
  })
  after(() => stage.close())

  it('loads becomingone.yaml under its own name, and says which values it has raised', async () => {
    expect(await stage.did('one', ['config', 'get', 'security.transport'])).to.equal('tls\n')
    expect(await stage.did('one', ['config', 'get', 'name'])).to.equal('one\n')
    const env = { KAIROS_SIGNAL_SOURCE: 'stdin', KAIROS_SIGNAL_PHASE_COLUMN: 'p', KAIROS_SIGNAL_RATE_HZ: '1' }
    const said = await stage.did('one', ['config', 'validate'], { env })
    expect(said).to.match(/becomingone.yaml: master.witness_interval is raised from 0.1 to 10/)
    expect(said).to.match(/emissary.tau_max is raised from 1 to 33/)
    await stage.did('one', ['backup', '-o', stage.path('backup'), '--no-content', '--no-secrets'])
    await stage.did('copy', ['restore', stage.path('backup')])
    expect(await stage.did('copy', ['config', 'get', 'security.transport'])).to.equal('tls\n')
    expect(await stage.did('copy', ['config', 'get', 'memory.storage'])).not.to.include('seed-memory')
  })

  it('records a snapshot with its note, and refuses a time that is in the future', async () => {
    const taken = await stage.json('one', ['memory', 'snapshot', '--note', 'new meter'])
    expect(taken.note).to.equal('new meter')
    expect((await memory(taken.time)).stdout).to.match(/note: +new meter/)
    expect((await memory(Date.now() + 3_600_000)).stderr).to.include('is in the future')
  })

  for (const ending of ['SIGKILL', 'SIGTERM'])
    it(`keeps its Master through ${ending}, and says that it was off`, async () => {
      const before = await feed(Date.now() - 50_000)
      expect(before).to.be.above(0.015)
      // The snapshot is a round trip through the disk, and the first state is saved at once.
      await stage.did('one', ['memory', 'snapshot'])
      const { stderr } = await node.stop(ending)
      expect(stderr).to.include('emissary.witness_interval is raised')
      const offAt = Date.now() + 1
      await run()
      expect(await master()).to.equal(null)
      expect(await feed(Date.now())).to.be.above(0.8 * before)
      const refusal = await memory(offAt)
      expect(refusal.stderr).to.match(/the node was off at .* ran again at/)
      const [, last] = /memory (\S+Z)/.exec(refusal.stderr)
      expect((await memory(last)).code).to.equal(0)
    })
})
