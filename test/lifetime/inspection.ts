import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { readTour } from '../helpers/shell-pages.ts'
import { settles, type World } from './world.ts'

/** What must be true after every stage. */
export async function inspect(world: World): Promise<void> {
  await world.untilTrusted()
  await chainGoesOn(world)
  for (const name of world.awake)
    await settles(`doctor is content with ${name}`, async () =>
      expect((await complaints(world, name)).join('\n')).to.equal(''),
    )
  await tour(world)
  for (const { what, until, check } of world.promised)
    if (world.calendar.today < until) await check().catch((error) => expect.fail(`broken: ${what}\n${error.message}`))
}

/** The checks that `doctor` fails. */
export async function complaints(world: World, name: string): Promise<string[]> {
  const { findings } = JSON.parse((await world.stage.kairos(name, ['doctor', '--json'])).stdout)
  return findings.filter(({ ok }) => !ok).map(({ check, message, remedy }) => `${check}: ${message} (${remedy})`)
}

async function chainGoesOn(world: World): Promise<void> {
  const height = await world.height()
  for (const name of world.awake) {
    if (world.nodes.get(name)!.role === 'relay') continue
    await settles(`${name} follows the chain`, async () => {
      const chain = (await world.mesh.chain(name))!
      expect(chain.height, chain.problem?.message).to.be.above(height)
      expect(Date.parse(chain.time!)).to.be.closeTo(world.calendar.now, 600_000)
    })
  }
  const sensors = world.joined('light').filter((name) => world.awake.has(name))
  await settles('every sensor is counted', async () => {
    const rows = (await world.did('alpha', 'epoch', 'ls', '--limit', '4', '--json'))
      .split('\n')
      .map((row) => JSON.parse(row))
    expect(rows.filter((row) => row.height > height).map(({ reports }) => reports)).to.include(sensors.length)
  })
}

/** Runs the commands of the README's tour between its start and its stop, on the founder and the newest node of alpha. */
async function tour(world: World): Promise<void> {
  const commands = /^# Query peers[^]*^npx kairos doctor$/m.exec(await readTour())![0]
  const two = [...world.awake].findLast((name) => {
    const { cell, role } = world.nodes.get(name)!
    return name !== 'alpha' && cell === 'alpha' && (role === 'full' || role === 'light')
  })!
  const text = world.unique('readme')
  const words = { 'README.md': world.stage.path(text), '.kairos/tour/epoch': world.stage.path(`${text}.epoch`) }
  await writeFile(words['README.md'], text)
  for (const [, variable, path, line] of commands.matchAll(/^(?:(\w+)=\$\()?npx kairos (--path \S+ )?([^|)\n]+)/gm)) {
    const args = line
      .trim()
      .split(' ')
      .map((word) => words[word] ?? word)
    // If a member stalls, a few epochs count no site of its cell, and `doctor` fails until the next one does.
    if (args[0] === 'doctor') {
      await settles('doctor is content after the tour', () => world.did('alpha', ...args))
      continue
    }
    const said = await world[args.includes('verify') ? 'typed' : 'did'](path ? two : 'alpha', ...args)
    if (variable) words[`"$${variable}"`] = said
    if (args[0] === 'cat') expect(said).to.equal(text)
  }
  await world.did('alpha', 'kv', 'set', text, words['"$CID"'])
  world.promise(`the key and the pin of ${text} stay`, Infinity, async () =>
    world.did('alpha', 'pin', 'verify', await world.did('alpha', 'kv', 'get', text)),
  )
}
