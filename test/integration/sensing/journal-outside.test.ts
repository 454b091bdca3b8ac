import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import type { JournalHead } from '../../../node/records/journal/schemas.ts'
import type { LogRow } from '../../../node/records/witness/schemas.ts'
import { kairos } from '../../helpers/kairos.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

describe('two meshes', () => {
  let stage: Stage
  before(async () => {
    stage = await Stage.open()
    for (const name of ['one', 'other']) await stage.did(name, ['init', '--name', name, '--profile', 'test', '-q'])
  })
  after(() => stage.close())

  it('sign the journals of each other, and a proof carries that', async () => {
    const head = () => stage.json<JournalHead>('one', ['journal', 'head'])
    const first = await stage.run('one')
    const { key, origin } = await head()
    await first.stop()
    await stage.run('other', { KAIROS_WITNESS_LOGS: key })
    const witness = await stage.json<{ key: string }>('other', ['witness', 'key'])
    const url = `${(await readFile(stage.path('other', 'api'), 'utf8')).trim()}/witness`
    await stage.run('one', { KAIROS_JOURNAL_WITNESSES: JSON.stringify([{ url, key: witness.key }]) })
    const since = (await head()).size
    const { size } = await eventually('the other mesh has signed what was noted since the start', async () =>
      (await head()).witnesses.find((signed) => signed.size >= since),
    )
    const rows = (await stage.did('other', ['witness', 'ls', '--json'])).trim().split('\n')
    expect(rows.map((row) => JSON.parse(row) as LogRow)[0]).to.include({ origin, size, state: 'whole' })
    await stage.did('one', ['journal', 'prove', '0', '-o', stage.path('proof')])
    const verify = ['journal', 'verify', stage.path('proof'), '--witness', witness.key]
    const [name] = witness.key.split('+')
    expect(await stage.json('one', verify)).to.deep.include({ size, witnesses: [name] })
    const own = await stage.json<{ key: string }>('one', ['witness', 'key'])
    const unsigned = await kairos([...verify.slice(0, -1), `${witness.key},${own.key}`])
    expect(unsigned).to.include({ code: 4, stdout: '' })
    expect(unsigned.stderr).to.include('E_JOURNAL_UNSIGNED')
  })
})
