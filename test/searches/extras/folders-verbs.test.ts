import assert from 'node:assert/strict'
import { SEED } from '../../helpers/seeds.ts'
import { kairosHere } from '../../helpers/here.ts'
import { runSeed } from '../../faults/extras/folders/run.ts'

/** Lists the verbs below a command, as its help names them. */
async function verbsOf(command: string): Promise<string[]> {
  const { stdout } = await kairosHere([...command.split(' '), '--help'])
  const names = /^Commands:\n(.*?)\n\n/ms.exec(stdout)?.[1]!.match(/(?<=^ {2})(?!help)[\w-]+/gm)
  return names ? (await Promise.all(names.map((name) => verbsOf(`${command} ${name}`)))).flat() : [command]
}

describe('a folder under random operations and faults', function () {
  this.timeout(1_500_000)

  it('loses no file, whichever folder, host or member verb runs during a transfer', async () => {
    const commands = await runSeed(SEED)
    const verbs = (await Promise.all(['folder', 'host', 'member'].map(verbsOf))).flat()
    assert.ok(verbs.includes('folder share'))
    const untried = verbs.filter((verb) => !commands.some((line) => `${line} `.startsWith(`${verb} `)))
    assert.deepEqual(untried, [], 'add these verbs to test/faults/extras/folders/actions.ts')
  })
})
