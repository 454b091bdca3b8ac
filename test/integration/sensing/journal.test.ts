import { expect } from 'chai'
import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import type { JournalHead, JournalRow, MemoryDocument, WitnessRow } from '../../../node/records/journal/schemas.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

describe('journals of a mesh', () => {
  let mesh: Operators
  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['one'])
    await mesh.run('one')
    await mesh.join('witness', 'one', 'witness')
    await mesh.run('witness')
  })
  after(() => mesh.close())

  const rowsOf = async <T>(node: string, args: string[]): Promise<T[]> => {
    const text = await mesh.stage.did(node, [...args, '--json'])
    return text
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line) as T)
  }
  const head = () => mesh.stage.json<JournalHead>('one', ['journal', 'head'])
  const checked = (size: number) =>
    eventually(`a witness has checked ${size} entries`, async () => {
      const answer = await head()
      return answer.witnesses.some((witness) => witness.size >= size) && answer
    })

  it('hold who changed what, what a node was at a time, and the word of a witness on that', async () => {
    await mesh.stage.did('one', ['members', 'label', 'one', 'rack=r1'])
    const call = (await rowsOf<JournalRow>('one', ['journal', 'ls', '--kind', 'call'])).at(-1)
    expect(call).to.deep.include({
      type: '/api/v1/members/label',
      data: { subject: 'one rack r1', caller: 'owner', outcome: 'ok' },
    })
    expect(call!.state).to.have.keys('source', 'before', 'after', 'epoch')
    const memory = await mesh.stage.json<MemoryDocument>('one', ['memory', new Date().toISOString()])
    expect(memory.height).to.be.at.least(0)
    const { witnesses } = await checked(call!.index + 1)
    expect(witnesses.map(({ name }) => name)).to.deep.equal(['witness'])
    const file = mesh.stage.path('entry.tlog-proof')
    await mesh.stage.did('one', ['journal', 'prove', String(call!.index), '-o', file])
    const proven = await mesh.stage.json<{ row: JournalRow; witnesses: string[] }>('one', ['journal', 'verify', file])
    expect(proven.row).to.deep.equal(call)
    expect(proven.witnesses).to.have.lengthOf(1)
    const fixed = [mesh.stage.path('fixed.tlog-proof'), '--epoch', mesh.stage.path('entry.kairos')]
    await eventually('an epoch fixes it', async () => {
      const { code } = await mesh.stage.kairos('one', ['journal', 'prove', String(call!.index), '-o', ...fixed])
      return code === 0
    })
    expect(await mesh.stage.json('one', ['journal', 'verify', ...fixed])).to.have.nested.property('fixed.height')
    const text = await readFile(file, 'utf8')
    await writeFile(file, text.replaceAll('\n', '\r\n'))
    await mesh.stage.did('one', ['journal', 'verify', file])
    for (const [from, to] of [
      [/^index \d+/m, 'index 0'],
      [/^(extra .{30})../m, '$1//'],
      [/\n(\d+)\n/, '\n999999\n'],
      [/— kairos.*\n/, ''],
    ] as const) {
      await writeFile(file, text.replace(from, to))
      expect((await mesh.stage.kairos('one', ['journal', 'verify', file])).stderr, String(from)).to.include(
        'E_JOURNAL_PROOF',
      )
    }
  })

  it('are read by whoever has a copy, and verified there and as files', async () => {
    const { size } = await checked((await head()).size)
    const last = ['--after', String(size - 2), '--limit', '1']
    const rows = await rowsOf<JournalRow>('one', ['journal', 'ls', ...last])
    expect(await rowsOf<JournalRow>('witness', ['journal', 'ls', '--peer', 'one', ...last])).to.deep.equal(rows)
    const seen = await rowsOf<JournalRow>('witness', ['journal', 'ls', '--kind', 'seen'])
    const order = await mesh.stage.json('witness', ['journal', 'order', 'one#0', String(seen[0]!.index)])
    expect(order).to.include({ order: 'before' })
    const mirror = mesh.stage.path('mirror')
    await mesh.stage.did('witness', ['journal', 'export', mirror, '--peer', 'one'])
    for (const [node, what] of [
      ['witness', mirror],
      ['one', 'one'],
    ] as const) {
      const log = await mesh.stage.json<{ size: number }>(node, ['journal', 'verify', what, '--since', mirror])
      expect(log.size).to.be.at.least(size)
    }
  })

  it('are read out of the node itself by those of its cell that have no copy', async () => {
    await mesh.join('phone', 'one', 'light')
    await mesh.run('phone')
    const asked = ['memory', new Date().toISOString()]
    const memory = await mesh.stage.json<MemoryDocument>('one', asked)
    const remote = await eventually('they are connected', async () => {
      const { code, stdout } = await mesh.stage.kairos('phone', [...asked, '--peer', 'one', '--json'])
      return code === 0 && (JSON.parse(stdout) as MemoryDocument)
    })
    expect(remote).to.deep.equal(memory)
    const rows = await rowsOf<JournalRow>('phone', ['journal', 'ls', '--peer', 'one', '--limit', '300'])
    expect(rows[0]!.index).to.equal(0)
    await mesh.end('phone')
  })

  it('are drawn', async () => {
    const file = mesh.stage.path('hour.svg')
    await mesh.stage.did('witness', ['coherence', 'history', '--from', '1h', '--peer', 'one', '--svg', file])
    expect(await readFile(file, 'utf8')).to.match(/^<svg .*Coherence of one[^]*<polyline [^]*<\/svg>\n$/)
  })

  it('are begun anew by a node that was put back from an older copy', async () => {
    await mesh.end('one')
    await cp(mesh.stage.path('one'), mesh.stage.path('copy'), { recursive: true })
    await mesh.run('one')
    const { size, origin } = await head()
    await checked(size)
    await mesh.end('one')
    await rm(mesh.stage.path('one'), { recursive: true })
    await cp(mesh.stage.path('copy'), mesh.stage.path('one'), { recursive: true })
    await mesh.run('one')
    const next = await eventually('another journal begins', async () => {
      const answer = await head()
      return answer.origin !== origin && answer.witnesses.length > 0 && answer
    })
    expect(next.origin).to.equal(`${origin}/1`)
    const rows = (await rowsOf<WitnessRow>('witness', ['witness', 'ls'])).filter(({ name }) => name === 'one')
    expect(rows.map(({ name, state }) => [name, state])).to.deep.equal([
      ['one', 'left'],
      ['one', 'whole'],
    ])
    expect(rows[0]!.size).to.be.at.least(size)
    const all = await rowsOf<JournalRow>('one', ['journal', 'ls', '--from', '1d', '--limit', '10000'])
    expect(all[0]).to.include({ index: 0, origin })
    expect(all.find((row) => row.origin === undefined)!.data).to.include({ origin })
  })
})
