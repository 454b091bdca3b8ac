import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { COUNTER, scriptOf } from '../../../helpers/compute/agent-scripts.ts'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { eventually } from '../../../helpers/processes.ts'

// test/long/extras/agents-cell.test.ts has triggers, hostile scripts, collectives and the examples.
describe('agents in a cell', () => {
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
  })
  after(() => cell?.close())

  it('counts a message once, and keeps the state through moves, updates and a drain', async () => {
    const { node } = await cell.post('a', 'agents/start', { name: 'count', script: COUNTER })
    for (const via of ['a', 'b', 'c']) await cell.post(via, 'agents/send', { name: 'count', method: 'add', id: 'one' })
    expect(await ask('count', 'add', 2, { id: 'two' })).to.equal(3)
    const { node: next } = await cell.post('c', 'agents/move', { name: 'count' })
    expect(next).to.not.equal(node)
    expect(await ask('count', 'add', 2, { id: 'two' })).to.equal(3)
    expect(await ask('count', 'add', 2, { id: 'old', sentAt: 1 })).to.equal('E_AGENT_RETRY_OLD')
    const script = scriptOf('export default { twice: (_, me) => 2 * me.state.total }')
    await cell.post('c', 'agents/update', { name: 'count', script })
    expect([await ask('count', 'twice'), await ask('count', 'add')]).to.deep.equal([6, 'E_AGENT_METHOD'])
    await did('members', 'drain', next)
    await until('count', ({ agent }) => agent.node !== next)
    await did('members', 'undrain', next)
    expect(await ask('count', 'twice')).to.equal(6)
    expect((await shown('count')).agent.steps, 'a question that changes nothing is not written').to.equal(2)
  })

  it('keeps values and messages of 128 KiB through a move, and leaves no part of them behind', async () => {
    const source = `export default {
      pass: (text, me) => me.send('big', 'keep', text),
      keep: (text, me) => void (me.state.text = text),
      fail(text, me) { if (me.state.text !== 'mended') throw new Error('not yet'); me.state.late = text.length },
      get: (_, me) => me.state.text }`
    const read = async (file) => (await readFile(cell.stage.path('a', file), 'utf8')).trim()
    const [url, headers] = [`${await read('api')}/metrics`, { authorization: `Bearer ${await read('api.token')}` }]
    const storedBytes = async () =>
      Number(/^kairos_agents_stored_bytes (\d+)/m.exec(await (await fetch(url, { headers })).text())[1])
    const { node } = await start('big', source)
    const [before, text] = [await storedBytes(), 'ü'.repeat(65_535)]
    await cell.post('a', 'agents/send', { name: 'big', method: 'fail', arg: text })
    await until('big', ({ agent }) => agent.failed === 1)
    await cell.post(node === 'a' ? 'b' : 'a', 'agents/ask', { name: 'big', method: 'pass', arg: text })
    await until('big', ({ state }) => state.text === text)
    await cell.post('c', 'agents/move', { name: 'big' })
    expect((await ask('big', 'get')) === text).to.equal(true)
    expect(await ask('big', 'keep', `${text}x`)).to.equal('E_AGENT_TOO_LARGE')
    await ask('big', 'keep', 'mended')
    await did('agent', 'retry', 'big')
    await until('big', ({ state }) => state.late === text.length)
    await eventually('the parts are gone', async () => (await storedBytes()) < before + 500)
    await did('agent', 'rm', 'big')
  })

  it('keeps the state, mailbox and log of a paused agent, and does not pause a later one of its name', async () => {
    const source = 'export default { add(n, me) { me.log("adding"); return (me.state.n = (me.state.n ?? 0) + n) } }'
    await start('nap', source)
    expect(await ask('nap', 'add', 1)).to.equal(1)
    await did('agent', 'pause', 'nap')
    await did('agent', 'send', 'nap', 'add', '2')
    expect(await ask('nap', 'add', 100)).to.equal('E_AGENT_PAUSED')
    expect(await did('agent', 'logs', 'nap')).to.include('adding')
    await did('agent', 'move', 'nap')
    expect((await shown('nap')).agent).to.include({ state: 'paused', waiting: 1 })
    await did('agent', 'resume', 'nap')
    expect(await ask('nap', 'add', 4)).to.equal(7)
    await did('agent', 'pause', 'nap')
    await did('agent', 'rm', 'nap')
    await start('nap', source)
    expect(await ask('nap', 'add', 1)).to.equal(1)
    await did('agent', 'rm', 'nap')
  })

  it('allows no skill without a grant, and no grant that the caller lacks', async () => {
    const source = `export default { read: ([skill, params], me) => me.call(skill, params).catch((error) => error.code),
      act: ([skill, params], me) => me.do(skill, params), tell: (to, me) => me.send(to, 'twice'),
      result: (result, me) => void (me.state.result = result), reach: () => [typeof fetch, typeof process] }`
    await start('hands', source, { allow: ['kv.write:own/', 'kv.read:own/'] })
    await ask('hands', 'act', ['kv.put', { key: 'own/a', value: '1' }])
    await until('hands', ({ state }) => state.result?.value?.revision > 0)
    expect((await ask('hands', 'read', ['kv.get', { key: 'own/a' }])).value).to.equal('1')
    expect(await ask('hands', 'read', ['kv.get', { key: 'in/x' }])).to.equal('E_FORBIDDEN')
    expect(await ask('hands', 'act', ['kv.put', { key: 'other', value: '1' }])).to.equal('E_FORBIDDEN')
    expect(await ask('hands', 'tell', 'count')).to.equal('E_FORBIDDEN')
    for (const skill of ['kv.put', 'kv.watch', 'names.key', 'tokens.create', 'tokens.refresh', 'members.rm'])
      expect(await ask('hands', 'read', [skill, {}]), skill).to.equal('E_AGENT_SKILL')
    expect((await shown('hands')).agent.settings.grantedBy).to.equal('owner')
    expect(await ask('hands', 'reach')).to.deep.equal(['undefined', 'undefined'])
    const { token } = await cell.post('a', 'tokens/create', { subject: 'app', allow: ['agent.write'], forSeconds: 600 })
    for (const flags of [
      ['--every', '1h'],
      ['--allow', 'pin.write'],
      ['--allow', 'agent.write', '--keys', 'in/'],
    ]) {
      const { code } = await cell.stage.kairos('a', ['--token', token, 'agent', 'update', 'hands', ...flags])
      expect(code, flags.join(' ')).to.equal(8)
    }
  })

  it('binds members and event triggers by the policy, and suspends a collective without grants', async () => {
    const allow = ['agent.write', 'agent.call']
    const { token } = await cell.post('a', 'tokens/create', { subject: 'press', allow, forSeconds: 600 })
    const as = (...args: string[]) => cell.stage.kairos('a', ['--token', token, ...args])
    await writeFile(cell.stage.path('judge.js'), 'export default { verdict: () => 1 }')
    expect((await as('collective', 'start', 'jury', cell.stage.path('judge.js'), '--count', '2')).code).to.equal(0)
    const script = scriptOf('export default { event: (e, me) => void (me.state.names ??= []).push(e.data.name) }')
    await cell.post('a', 'collectives/start', { name: 'ear', count: 1, script, on: ['name'] })
    await cell.post('a', 'policy/set', {
      text: `forbid (principal == App::"agent:ear", action, resource == Area::"merger");
        forbid (principal == App::"press", action, resource == Area::"jury.1");`,
    })
    for (const via of ['b', 'c']) await cell.get(via, 'policy')
    for (const name of ['merger', 'menu'])
      await did('name', 'set', name, await did('add', '-Q', cell.stage.path('judge.js')))
    await until('ear.0', ({ state }) => state.names?.includes('menu'))
    expect((await shown('ear.0')).state.names).to.not.include('merger')
    const { stdout } = await as('collective', 'ask', 'jury', 'verdict', '--json')
    expect(JSON.parse(stdout).missing.map(({ member, code }) => [member, code])).to.deep.equal([
      ['jury.1', 'E_FORBIDDEN'],
    ])
    expect((await as('collective', 'rm', 'jury', '--yes')).code).to.equal(8)
    await did('token', 'revoke', 'press')
    expect(await ask('jury.0', 'verdict')).to.equal('E_AGENT_SUSPENDED')
    expect(await did('collective', 'ls')).to.match(/jury is suspended.*collective update jury FILE/)
    expect((await cell.stage.kairos('a', ['agent', 'send', 'jury.0', 'verdict'])).stderr).to.include('is suspended')
  })

  it('suspends an agent when its token is revoked, also after the token has expired', async () => {
    const allow = ['agent.write', 'kv.read:own/']
    const create = (subject, forSeconds) => cell.post('a', 'tokens/create', { subject, allow, forSeconds })
    const { token } = await create('deploy', 8)
    await create('idle', 1)
    const source = `export default { read: async (_, me) => (await me.call('kv.get', { key: 'own/a' })).value,
      note: (_, me) => void (me.state.isNoted = true), spawn: (params, me) => me.do('agents.start', params) }`
    await writeFile(cell.stage.path('reader.js'), source)
    await did(
      '--token',
      token,
      'agent',
      'start',
      'reader',
      cell.stage.path('reader.js'),
      ...allow.flatMap((one) => ['--allow', one]),
    )
    await ask('reader', 'spawn', { name: 'child', script: scriptOf(source), allow: ['kv.read:own/'] })
    await eventually('the child runs', async () => (await ask('child', 'read')) === '1')
    await eventually('only the token without an agent is forgotten', async () => {
      await cell.stage.did(await cell.leader(), ['tasks', 'run', 'forget expired tokens'])
      const listed = await did('token', 'ls')
      return /deploy.*expired/.test(listed) && !listed.includes('idle')
    })
    expect(await ask('reader', 'read')).to.equal('1')
    await did('token', 'revoke', 'deploy')
    for (const name of ['reader', 'child']) expect(await ask(name, 'read')).to.equal('E_AGENT_SUSPENDED')
    await did('agent', 'send', 'reader', 'note')
    const { agent, state } = await shown('reader')
    expect([agent.state, agent.waiting, state]).to.deep.equal(['failing', 1, {}])
    expect(agent.reason).to.match(/deploy.*revoked/)
    await did('agent', 'update', 'reader', cell.stage.path('reader.js'))
    expect([await ask('reader', 'read'), (await shown('reader')).state]).to.deep.equal(['1', { isNoted: true }])
  })
})
