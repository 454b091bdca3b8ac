import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { COUNTER, scriptOf } from '../../helpers/compute/agent-scripts.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('the triggers, failures and collectives of agents', () => {
  let cell: RealCell
  const did = async (...args: string[]) => (await cell.stage.did('a', args)).trim()
  const start = (name, source, more = {}) => cell.post('a', 'agents/start', { name, script: scriptOf(source), ...more })
  const call = (route, body) => cell.call('b', route, { body, timeoutMs: 120_000 })
  const ask = async (name, method, arg?, more = {}) => {
    const answer = await call('agents/ask', { name, method, arg, timeoutMs: 100_000, ...more })
    return answer.ok ? answer.data.reply : answer.code
  }
  const shown = (name) => cell.get('c', `agents/get?name=${name}`)
  const until = (name, holds) => eventually(`${name}: ${holds}`, async () => holds(await shown(name)), 90_000)

  before(async () => {
    cell = await RealCell.of(3)
    await cell.post('a', 'agents/start', { name: 'count', script: COUNTER })
  })
  after(() => cell?.close())

  it('calls the methods for events, keys, topics, ticks, cron and timers', async () => {
    const source = `const note = (kind) => (input, me) => void (me.state[kind] ??= input)
      export default { ...Object.fromEntries(['event', 'key', 'topic', 'tick', 'cron', 'timer', 'gap'].map((k) => [k, note(k)])),
        wait: (_, me) => me.after('egg', '50ms', 7) }`
    const triggers = { on: ['name'], keys: ['in/'], topics: ['news.*'], everyMs: 100, cron: '* * * * * *' }
    const { node } = await start('ears', source, triggers)
    const other = ['a', 'b', 'c'].find((name) => name !== node)
    await cell.post(other, 'kv/put', { key: 'in/x', value: 'v' })
    await cell.post(node, 'topics/publish', { subject: 'news.a', data: 'hello' })
    await cell.post(other, 'names/set', { name: 'heard', cid: 'bafkqaaa' })
    await ask('ears', 'wait')
    await until('ears', ({ state }) => Object.keys(state).length === 6)
    const { state } = await shown('ears')
    expect(state.event).to.include({ type: 'name', node: other })
    expect([state.key.value, state.topic.data, state.timer.data, state.cron.slot % 1000]).to.eql(['v', 'hello', 7, 0])
    expect(await ask('ears', 'event', {}), 'nobody can pose as the node').to.equal('E_AGENT_METHOD')
    await cell.post('a', 'agents/move', { name: 'ears' })
    await until('ears', (now) => now.state.gap?.reason === 'moved')
    await cell.post('a', 'agents/stop', { name: 'ears' })
  })

  it('ends the steps of a hostile script, and rolls them back', async () => {
    const term = (await cell.status('a')).term
    const source = `const deep = (n) => deep(n + 1) + 1
      export default { total: (_, me) => me.state.total ?? 0,
        loop(_, me) { me.state.total = 1; for (;;) try { for (;;); } catch {} },
        bomb() { for (const all = []; ; ) all.push(new Uint8Array(1 << 20)) },
        deep: () => deep(0), parse: () => JSON.parse('['.repeat(1e6)), never: () => new Promise(() => {}),
        search: () => 'a'.repeat(8e6).indexOf('a'.repeat(4e6) + 'b'),
        flood(_, me) { for (let n = 0; n < 1000; n++) console.log('x'.repeat(5000)); return 'x'.repeat(1e6) },
        hoard(_, me) { me.state.total = 'x'.repeat(140_000) } }`
    await start('wild', source)
    for (const method of ['loop', 'bomb', 'deep', 'parse', 'never', 'search', 'flood'])
      expect(await ask('wild', method), method).to.equal('E_AGENT_FAILED')
    expect(await ask('wild', 'hoard')).to.equal('E_AGENT_TOO_LARGE')
    expect([await ask('wild', 'total'), await ask('count', 'add', 6)]).to.deep.equal([0, 6])
    expect((await cell.status('a')).term).to.equal(term)
  })

  it('sets a failing message aside, and handles it after an update', async () => {
    await start('frail', 'export default { add() {\n throw new Error("not yet") } }')
    await cell.post('a', 'agents/send', { name: 'frail', method: 'add', arg: 5 })
    await until('frail', ({ agent }) => agent.failed === 1)
    expect(await did('agent', 'failed', 'frail')).to.include('agent.js:2: Error: not yet')
    expect((await cell.stage.kairos('a', ['doctor', '--all'])).stdout).to.include('messages of frail were set aside')
    await cell.post('a', 'agents/update', { name: 'frail', script: COUNTER })
    await did('agent', 'retry', 'frail')
    expect(await ask('frail', 'total')).to.equal(5)
    expect(await cell.text('a', 'metrics')).to.include('kairos_agents_owned_entries')
  })

  it('refuses what could never run', async () => {
    const code = async (more) => (await call('agents/start', { name: 'no', script: COUNTER, ...more })).code
    for (const more of [{ cron: '0 0 31 2 *' }, { on: ['nothing'] }, { everyMs: 1000 }, { script: scriptOf('x(') }])
      expect(await code(more)).to.equal('E_INVALID_INPUT')
    expect(await code({ labels: { gpu: 'yes' } })).to.equal('E_AGENT_NO_NODE')
    expect(await code({ name: 'count' })).to.equal('E_AGENT_EXISTS')
  })

  it('reduces the answers of a collective, and counts the missing against a majority', async () => {
    const script = scriptOf(`export default { index: (_, me) => me.index, square: (n) => n * n,
      some(n, me) { if (me.index >= n) throw new Error('no'); return me.index % 2 ? { a: 1, b: 2 } : { b: 2, a: 1 } } }`)
    await cell.post('a', 'collectives/start', { name: 'jury', count: 6, script })
    const vote = async (more) => (await call('collectives/ask', { name: 'jury', ...more })).data
    expect((await vote({ method: 'index', vote: 'median' })).answer).to.equal(2.5)
    expect((await vote({ method: 'index', vote: 'first' })).answer).to.be.within(0, 5)
    expect(await vote({ method: 'some', arg: 4, vote: 'majority' })).to.include({ isDecided: true, votes: 4 })
    const undecided = await cell.stage.kairos('a', ['collective', 'ask', 'jury', 'some', '3', '--vote', 'majority'])
    expect(undecided.code).to.equal(5)
    expect(undecided.stdout).to.include('missing: jury.3, jury.4, jury.5')
    const each = Array.from({ length: 20 }, (_, n) => n)
    for (const id of [undefined, 'squares'])
      expect((await vote({ method: 'square', each, id })).answer).to.deep.equal(each.map((n) => n * n))
  })

  it('runs the example that scales a collective', async () => {
    const file = cell.stage.path('scaler.ts')
    await did('agent', 'new', file, '--example', 'scaler')
    const grants = ['--allow', 'coherence.read', '--allow', 'collective.scale:jury']
    await did('agent', 'start', 'scaler', file, '--every', '200ms', '--arg', 'min=2', '--arg', 'max=4', ...grants)
    await eventually(
      'the jury has shrunk',
      async () => (await cell.get('a', 'collectives')).collectives[0].members <= 4,
    )
    const full = await did('agent', 'test', file, 'tick', '--answer', 'coherence={"global":{"magnitudeSquared":1}}')
    expect(full).to.include('do collective.scale {"name":"jury","count":16}')
    await did('agent', 'rm', 'scaler', '--yes')
  })

  it('runs the example that releases good versions', async () => {
    const told: string[] = []
    const server = createServer(async (request, response) => response.end(told.push(await text(request)) && ''))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    try {
      await did('channel', 'add', 'ops', '--webhook', `http://127.0.0.1:${server.address().port}/`)
      const file = cell.stage.path('release.ts')
      await did('agent', 'new', file, '--example', 'release')
      const grants = ['name.read:site', 'name.set:site', 'content.read', 'notify:ops'].flatMap((one) => [
        '--allow',
        one,
      ])
      await did('agent', 'start', 'release', file, '--on', 'name', '--every', '1m', ...grants)
      const cids = []
      for (const page of ['index.html', 'other.html']) {
        await mkdir(cell.stage.path(`site-${page}`))
        await writeFile(cell.stage.path(`site-${page}`, page), 'hello')
        cids.push(await did('add', '-r', '-Q', cell.stage.path(`site-${page}`)))
        await did('name', 'set', 'site-next', cids.at(-1))
        await eventually('the channel is told', async () => told.length === cids.length, 60_000)
      }
      expect(told[0]).to.include(`site now points at ${cids[0]}`)
      expect(told[1]).to.include('site was not changed')
      expect((await cell.get('a', 'names/get?name=site')).cid).to.equal(cids[0])
    } finally {
      server.close().closeAllConnections()
    }
  })
})
