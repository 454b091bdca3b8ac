import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { admit } from './stages.ts'
import { settles, type World } from './world.ts'

/** Makes and deletes things, so that each of the scaled limits on them is passed twice (simulation/world/aged.ts). */
export async function churn(world: World): Promise<void> {
  const did = (...args: string[]) => world.did('alpha', ...args)
  if (!(await did('space', 'ls')).includes('plans')) await did('space', 'create', 'plans')
  const { peerId } = await world.ask('beta', 'id')
  for (let round = 0; round < 17; round++) {
    const name = world.unique('thing')
    const token = await did('token', 'create', name, '--allow', 'kv.read', '--for', '365d', '-q')
    await did('token', 'revoke', name)
    await did('kv', 'set', 'newest', name)
    await did('reg', 'set', `plans/${name}`, 'north')
    await did('reg', 'rm', `plans/${name}`)
    await did('space', 'create', name)
    await did('space', 'rm', name)
    if (round > 6) continue
    await settles('access changes', () => did('folder', round % 2 === 0 ? 'share' : 'unshare', 'docs', peerId))
    await writeFile(world.stage.path(name), JSON.stringify({ type: 'object', title: name }))
    await did('schema', 'add', 'order', world.stage.path(name))
    await did('name', 'set', 'site', await did('add', '--no-pin', '-Q', world.stage.path(name)))
    if (round > 0) continue
    world.promise('a revoked token and a deleted register stay away', Infinity, async () => {
      expect((await world.stage.kairos('alpha', ['kv', 'get', 'newest', '--token', token])).stderr).to.include(
        'E_UNAUTHORIZED',
      )
      expect(await did('reg', 'ls', 'plans')).not.to.include('north')
    })
  }
  await did('folder', 'unshare', 'docs', peerId)
}

/** Revokes more keys than the chain lists. Another operator's newest node must refuse the first of them for good. */
export async function revokeMany(world: World): Promise<void> {
  const names: string[] = []
  while (names.length < 7) names.push(await admit(world, 'light', 'alpha'))
  for (const name of names) await world.did('alpha', 'member', 'rm', name, '--lost')
  world.revoked.push(names[0])
}

export async function knockAsRevoked(world: World): Promise<void> {
  const [name] = world.revoked
  const { addresses } = await world.ask(world.joined('full').at(-1)!, 'id')
  const node = await world.stage.runApart(name, [], {
    env: { ...world.calendar.envOf(name), KAIROS_SIGNAL_SOURCE: 'none' },
  })
  await settles('a revoked key is refused', async () =>
    expect((await world.stage.kairos(name, ['peer', 'connect', addresses[0]])).stderr).to.match(/revoked/i),
  ).finally(() => node.stop())
}
