import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { scriptOf } from '../../helpers/compute/agent-scripts.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

const ALLOW = ['agent.write', 'kv.read:own/']
const SOURCE = `export default { read: async (_, me) => (await me.call('kv.get', { key: 'own/a' })).value,
  spawn: (params, me) => me.do('agents.start', params) }`
const SUSPENDED = 'E_AGENT_SUSPENDED'

describe('agents whose token has ended', () => {
  let cell: RealCell
  let token: string
  const did = async (...args: string[]) => (await cell.stage.did('a', args)).trim()
  const ask = async (name: string, method = 'read', arg?: object) => {
    const body = { name, method, arg, timeoutMs: 100_000 }
    const answer = await cell.call('a', 'agents/ask', { body, timeoutMs: 120_000 })
    return answer.ok ? answer.data.reply : answer.code
  }
  const answers = (...names: string[]) => Promise.all(names.map((name) => ask(name)))
  const program = (verb: string, name: string, ...flags: string[]) =>
    did('agent', verb, name, cell.stage.path('reader.js'), ...ALLOW.flatMap((one) => ['--allow', one]), ...flags)

  before(async () => {
    cell = await RealCell.of(3)
    await writeFile(cell.stage.path('reader.js'), SOURCE)
    await did('kv', 'set', 'own/a', '1')
    const terms = { subject: 'deploy', allow: ALLOW, forSeconds: 3600, renewForSeconds: 86_400 }
    token = (await cell.post('a', 'tokens/create', terms)).token
    await program('start', 'owned')
    await program('start', 'honest', '--token', token)
  })
  after(() => cell?.close())

  it('are suspended with their children when the member that renewed it is stolen', async () => {
    const renewed = (await cell.stage.did('c', ['token', 'refresh', token, '-q'])).trim()
    await program('start', 'tainted', '--token', renewed)
    await ask('tainted', 'spawn', { name: 'child', script: scriptOf(SOURCE), allow: ['kv.read:own/'] })
    await eventually('the child runs', async () => (await ask('child')) === '1')
    await did('members', 'rm', 'c', '--stolen')
    expect(await answers('owned', 'honest', 'tainted', 'child')).to.deep.equal(['1', '1', SUSPENDED, SUSPENDED])
    await program('update', 'tainted', '--token', token)
    expect(await ask('tainted')).to.equal('1')
  })

  it('are suspended after a restore, until they are updated', async () => {
    const file = cell.stage.path('backup')
    await did('backup', '-o', file)
    for (const name of ['b', 'a']) await cell.end(name)
    await did('restore', file, '--yes')
    await cell.run('a')
    await eventually('the owner’s agent runs', async () => (await ask('owned')) === '1')
    expect(await ask('honest')).to.equal(SUSPENDED)
    expect(await did('agent', 'show', 'honest')).to.include('void')
    await program('update', 'honest')
    expect(await ask('honest')).to.equal('1')
  })
})
