import type { Cases, Scene } from '../scene.ts'

const ORDER = '{"type":"object","required":["id"]}'

async function added(s: Scene, isBound = false): Promise<string> {
  const name = s.name()
  await s.did('schema', 'add', name, await s.file(ORDER), ...(isBound ? ['--bind', `kv:${name}/`] : []))
  return name
}

export const CASES: Cases = {
  'schema add': { args: async (s) => [s.name(), await s.file(ORDER)], says: /version 1 is bafk/, has: 'cid' },
  'schema ls': { args: async (s) => (await added(s), []), says: /backward/, has: 'schemas' },
  'schema get': { args: async (s) => [await added(s)], says: /"required"/, has: 'schema' },
  'schema check': { args: async (s) => [await added(s), await s.file('{"id":1}')], says: /matches/, has: 'ok' },
  'schema bind': { args: async (s) => [await added(s), `kv:${s.name()}/`], says: /bound to kv:/, has: 'bindings' },
  'schema unbind': {
    args: (s) => added(s, true).then((name) => [name, `kv:${name}/`]),
    says: /bound to nothing/,
    has: 'bindings',
  },
  'schema rm': { args: async (s) => [await added(s)], says: /removed/, has: 'name' },
}
