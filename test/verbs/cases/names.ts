import type { Cases } from '../scene.ts'

async function named(s) {
  const name = s.name()
  await s.did('name', 'set', name, await s.content())
  return [name]
}

async function changed(s) {
  const [name] = await named(s)
  await s.did('name', 'set', name, await s.content())
  return [name]
}

async function added(s) {
  const name = s.name()
  await s.did('add', '-Q', await s.file(name), '--name', name)
  return [name]
}

async function published(s) {
  const [name] = await named(s)
  await s.did('name', 'publish', name)
  return [name]
}

const toFile = (prepare) => async (s) => [...(await prepare(s)), '-o', await s.file()]

export const CASES: Cases = {
  'name set': { args: async (s) => [s.name(), await s.content()], says: /baf/, has: 'cid' },
  'name get': { args: named, says: /^baf/m, has: 'cid' },
  'name ls': { args: named, says: /baf/, has: 'names' },
  'name rm': { args: named, says: /removed/, has: 'name' },
  'name revert': { args: changed, says: /before it was baf/, has: 'was' },
  'name keep': { args: async (s) => [...(await changed(s)), '1'], says: /has dropped/, has: 'dropped' },
  'name mv': { args: async (s) => [...(await added(s)), s.name()], says: /is now called/, has: 'cid' },
  'name history': { args: named, says: /baf/, has: 'versions' },
  'name followed': {
    args: async (s) => (await s.did('pin', 'add', `@${await named(s)}`, '--follow'), []),
    says: /baf/,
    has: 'held',
  },
  'name publish': { args: named, says: /\/ipns\/k51/, has: 'ipns' },
  'name unpublish': { args: published, says: /no longer published/, has: 'ipns' },
  'name import': {
    args: async (s) => [await s.did('name', 'publish', ...(await named(s))), s.name()],
    says: /follows \/ipns/,
    has: 'follows',
  },
  'name record': { args: toFile(published), says: /saved to/, has: 'output' },
  'name key': { args: toFile(published), says: /keep it secret/, has: 'output' },
  'name prove': { args: toFile(named), says: /saved to/, has: 'output' },
  'name verify': {
    args: async (s) => [await s.saved('name', 'prove', ...(await named(s)))],
    says: /stands for/,
    has: 'cid',
  },
}
