import { expect } from 'chai'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { findAdvice, toWords } from '../../helpers/advice.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { Receiver } from '../../helpers/servers/receiver.ts'

const PROFILE = ['--profile', 'test', '-q']
const ENV = { KAIROS_JOURNAL_OBSERVE_S: '1' }

describe('a journal that is changed while its node is off', () => {
  let stage: Stage
  let receiver: Receiver
  const running = {}
  const status = async (node: string) => JSON.parse((await stage.kairos(node, ['witness', 'status', '--json'])).stdout)
  const call = (node: string, name: string) => stage.did(node, ['log', 'level', 'info', name])
  const told = (id: string) =>
    eventually(`the witness sends ${id}`, async () => receiver.requests.find(({ body }) => body.includes(`"${id}"`)))

  /** Replaces a text of the same length in the stored entries of a node's own journal. */
  async function edit(node: string, from: string, to: string): Promise<void> {
    const database = await openDatabase(stage.path(node, 'memory'), { onFatal: () => undefined })
    const rows = database.sublevel('journal-0')
    const found = (await Array.fromAsync(rows.entries())).filter(([, row]) => Buffer.from(row).includes(from))
    expect(found).to.have.length(1)
    const [key, row] = [found[0][0], Buffer.from(found[0][1])]
    row.write(to, row.indexOf(from))
    await rows.put(key, row)
    await database.close()
  }

  before(async () => {
    ;[stage, receiver] = [await Stage.open(), await Receiver.open()]
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    running.one = await stage.run('one', ENV)
    for (const [name, role] of Object.entries({ eye: 'witness', liar: 'light', worn: 'relay' })) {
      const ticket = (await stage.did('one', ['invite', '--role', role, '--allow', 'all', '-q'])).trim()
      await stage.did(name, ['join', ticket, '--name', name, ...PROFILE])
      running[name] = await stage.run(name, ENV)
    }
    await stage.did('eye', ['channel', 'add', 'ops', '--webhook', receiver.url])
    await stage.did('eye', ['alert', 'to', 'ops'])
  })
  after(async () => {
    receiver.close()
    await stage.close()
  })

  it('is whole before, on each role, and each observation covers the last', async () => {
    for (const node of Object.keys(running)) expect((await status(node)).problems).to.eql([])
    const first = await eventually('an observation is recorded', async () => (await status('one')).observation ?? false)
    for (let count = 0; count < 64; count++) await call('one', 'kairos:journal')
    await eventually('another one is recorded', async () => (await status('one')).observation.index > first.index)
    const rows = (await stage.did('one', ['journal', 'ls', '--kind', 'event', '--limit', '1000', '--json'])).trim()
    const { data } = rows
      .split('\n')
      .map((row) => JSON.parse(row))
      .find(({ type, index }) => type === 'observation' && index > first.index)
    expect(data.previous).to.equal(first.index)
    expect(first.index).to.be.within(data.from, data.size - 1)
  })

  it('is reported as rewritten by its node, and by the witness through a channel', async () => {
    await call('liar', 'kairos:chain')
    const { size } = await stage.json('liar', ['journal', 'head'])
    await eventually('the witness has signed', async () =>
      (await stage.json('liar', ['journal', 'head'])).witnesses.some((one) => one.size >= size),
    )
    await running.liar.stop()
    await edit('liar', 'kairos:chain', 'kairos:other')
    await stage.run('liar', ENV)
    expect((await stage.kairos('liar', ['doctor', '--all'])).stdout).to.match(
      /journal of this node was rewritten: its first/,
    )
    expect((await told('rewritten/liar')).body).to.include('liar signed a journal that contradicts')
    await eventually('the node has begun another journal', async () => (await status('liar')).earlierFault)
  })

  it('is reported as damaged by its node, and by the witness that had yet to copy it', async () => {
    await running.eye.stop()
    await call('worn', 'kairos:chain')
    while ((await stage.json('worn', ['journal', 'head'])).size < 256)
      for (let count = 0; count < 16; count++) await call('worn', 'kairos:journal')
    await running.worn.stop()
    await edit('worn', 'kairos:chain', 'kairos:chaiN')
    await stage.run('worn', ENV)
    const { code, stdout } = await stage.kairos('worn', ['witness', 'status'])
    expect(stdout).to.match(/^The journal was damaged: entry \d+ is not the one that this node signed/)
    expect(code).to.equal(5)
    await stage.run('eye', ENV)
    await told('rewritten/worn')
  })

  it('is replaced by the action that doctor prints, where no witness has a copy', async () => {
    const findFault = () => findAdvice((...args) => stage.kairos('lone', args), 'own journal')
    await stage.did('lone', ['init', '--name', 'lone', ...PROFILE])
    const node = await stage.run('lone')
    await call('lone', 'kairos:chain')
    await node.stop()
    await edit('lone', 'kairos:chain', 'kairos:other')
    await stage.run('lone')
    const { ok, actions } = await findFault()
    expect(ok).to.equal(false)
    await stage.did('lone', toWords(actions[0]))
    expect(await findFault())
      .to.include({ ok: true })
      .and.to.have.property('stays')
    expect((await status('lone')).problems).to.eql([])
  })
})
