import { expect } from 'chai'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { Stage } from '../../helpers/processes.ts'
import { needs } from '../../helpers/systems.ts'

const ENDLESS = '/dev/zero'

describe('input beyond the limits', () => {
  let stage: Stage
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test', '-q'])
    await stage.run('one')
  })
  after(() => stage.close())

  it('is refused if it is nested too deeply', async () => {
    const file = stage.path('deep.json')
    await writeFile(file, `${'{"success":[{"txn":'.repeat(40_000)}{}${'}]}'.repeat(40_000)}`)
    for (const verb of ['kv txn', 'schema add deep', 'collective ask jury judge --each']) {
      const { code, stderr } = await stage.kairos('one', [...verb.split(' '), file])
      expect(`${code} ${stderr}`, verb).to.match(/^3 .*limit of 256\s+levels/s)
    }
  })

  it('is refused by the API too', async () => {
    const [url, token] = await Promise.all(
      ['api', 'api.token'].map((name) => readFile(stage.path('one', name), 'utf8')),
    )
    const answer = await fetch(`${url!.trim()}/api/v1/kv/txn`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token!.trim()}`, 'content-type': 'application/json' },
      body: `${'{"success":[{"txn":'.repeat(20_000)}{}${'}]}'.repeat(20_000)}`,
    })
    expect(`${answer.status} ${await answer.text()}`).to.match(/^400 .*limit of 256 levels/)
  })

  it('is refused if it has no end', async function () {
    needs(this, 'POSIX')
    await mkdir(stage.path('log'))
    for (const link of ['log/checkpoint', 'glyph.md']) await symlink(ENDLESS, stage.path(link))
    for (const [args, refusal] of [
      [['journal', 'verify', ENDLESS], 'larger than the limit'],
      [['journal', 'verify', stage.path('log')], 'E_JOURNAL_TAMPERED'],
      [['config', 'validate', ENDLESS], 'larger than the limit'],
      [['glyph', 'add', stage.path('glyph.md')], 'larger than the limit'],
      [['alert', 'replay', ENDLESS], 'no end within 64 MiB'],
      [['state', 'import', ENDLESS], 'no end within 64 MiB'],
    ] as const)
      expect((await stage.kairos('one', [...args])).stderr, args.join(' ')).to.include(refusal)
  })
})
