import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, Stage } from '../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']
const FILES = {
  'a.ts': 'export default { fetch: () => new Response(), cron({ slot }, me) { me.state.ran = slot } }',
  'job.ts': 'export default () => 1',
  'rules.cedar': 'forbid (principal, action, resource) unless { context.locked.contains("clocks") };',
}

describe('a cell with a member and a witness of release 0.7.0', function () {
  this.timeout(900_000)
  let checkout, stage, old
  const words = (line: string) => line.split(' ').map((word) => (word in FILES ? stage.path(word) : word))

  before(async function () {
    checkout = await Checkout.of('69ccb81')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    for (const [name, text] of Object.entries(FILES)) await writeFile(stage.path(name), text)
    await stage.did('new', ['init', '--name', 'new', '--reference', 'oscillator', ...PROFILE])
    await stage.run('new')
    for (const [name, role] of Object.entries({ eye: 'witness', old: 'full' })) {
      stage.programs.set(name, { bin: checkout.bin })
      const ticket = (await stage.did('new', ['invite', '--role', role, '-q'])).trim()
      await stage.did(name, ['join', ticket, '--name', name, ...PROFILE])
      old = await stage.runApart(name)
    }
    await eventually('the member has joined', async () => (await stage.did('new', ['members'])).includes('old'))
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('has its calls and observations signed by that witness, which reads them too', async () => {
    for (let count = 0; count < 64; count++) await stage.did('new', ['log', 'level', 'info'])
    const { index } = (await stage.json('new', ['witness', 'status'])).observation
    await eventually('the witness has signed', async () =>
      (await stage.json('new', ['journal', 'head'])).witnesses.some(({ size }) => size > index),
    )
    const read = await stage.did('eye', words('journal ls --peer new --limit 200'))
    expect(read).to.match(/"info \[clocks [^"]* epoch \d+\]","caller":"owner"[^]*observation/)
  })

  it('refuses every gate until the member is upgraded', async () => {
    const lines = [
      'job run job.ts -d --when-locked clocks',
      'agent start a a.ts --cron @hourly --when-locked clocks',
      'collective start b a.ts --cron @hourly --when-locked clocks',
      'function deploy a a.ts --when-locked clocks',
      'policy set rules.cedar',
    ]
    for (const line of lines)
      expect((await stage.kairos('new', words(line))).stderr, line).to.match(
        /old[^]*E_MEMBER_OUTDATED|E_MEMBER_OUTDATED[^]*old/,
      )
    await old.stop()
    stage.programs.delete('old')
    await stage.run('old')
    for (const line of lines) await eventually(line, async () => (await stage.kairos('new', words(line))).code === 0)
  })

  it('holds the cron slots of a gated agent back', async () => {
    await stage.did('new', [...words('agent update a --cron'), '* * * * * *'])
    await stage.did('new', [...words('agent start free a.ts --cron'), '*/3 * * * * *'])
    const shown = (name: string) => stage.json('new', ['agent', 'show', name])
    await eventually('the agent without a gate has run twice', async () => (await shown('free')).agent.steps > 1)
    expect((await shown('a')).state).to.eql({})
    expect((await shown('a')).agent.reason).to.include('does not sign the clocks')
    await stage.did('new', words('agent update a --without when-locked'))
    await eventually('it runs without its gate', async () => (await shown('a')).state.ran)
  })
})
