import type { Cases } from '../scene.ts'

async function stored(s) {
  const key = s.name()
  await s.did('kv', 'set', key, 'fast')
  return [key]
}

async function exported(s) {
  const file = await s.file()
  await s.did('kv', 'export', file, '--prefix', ...(await stored(s)))
  return [file]
}

async function granted(s) {
  return [await s.did('kv', 'lease', 'grant', '1m')]
}

export const CASES: Cases = {
  'kv set': { args: (s) => [s.name(), 'fast'], says: /revision \d/, has: 'revision' },
  'kv get': { args: stored, says: /^fast$/m, has: 'value' },
  'kv ls': { args: stored, says: / = fast/, has: 'modRevision' },
  'kv watch': { args: stored, says: /present/, has: 'revision', isEndless: true },
  'kv rm': { args: stored, says: /deleted 1 key/, has: 'deleted' },
  'kv txn': { args: async (s) => [await s.file('{"success":[{"get":{}}]}')], says: /success/, has: 'succeeded' },
  'kv compact': {
    args: async (s) => [await s.did('kv', 'set', s.name(), 'fast', '-q')],
    says: /discarded/,
    has: 'compactRevision',
  },
  'kv defrag': { says: /now take/, has: 'bytesBefore' },
  'kv advance': { args: ['5000'], says: /at revision 5\d{3}/, has: 'revision' },
  'kv export': {
    args: async (s) => ['--prefix', ...(await stored(s)), '-o', await s.file()],
    says: /exported 1 key/,
    has: 'keys',
  },
  'kv import': { args: exported, says: /imported 1 key/, has: 'keys' },
  'kv status': { says: /revision/, has: 'keys' },
  'kv lease grant': { args: ['--for', '1m'], says: /^[0-9a-f]{16}$/m, has: 'id' },
  'kv lease renew': { args: granted, says: /renewed/, has: 'ttl' },
  'kv lease show': { args: granted, says: /of 60 s left/, has: 'keys' },
  'kv lease ls': { args: async (s) => (await granted(s), []), says: /[0-9a-f]{16}/, has: 'leases' },
  'kv lease revoke': { args: granted, says: /revoked/, has: 'revision' },
  lock: { args: (s) => [s.name()], says: /is held at revision/, has: 'revision', isEndless: true },
}
