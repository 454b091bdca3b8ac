import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Cases } from '../scene.ts'

async function directory(s) {
  const path = await s.file()
  await mkdir(path)
  await writeFile(join(path, 'note'), 'text')
  return path
}

async function added(s) {
  const path = await directory(s)
  await s.did('folder', 'add', path)
  await s.did('folder', 'status', basename(path), '--wait')
  return [basename(path)]
}

async function left(s) {
  const [name] = await added(s)
  await s.did('folder', 'rm', name)
  return [name, await s.file()]
}

async function shared(s) {
  const [name] = await added(s)
  await s.did('folder', 'share', name, 'two')
  return [name, 'two']
}

async function unhosted(s) {
  const path = await directory(s)
  return [await s.file(), '--key', await s.file(await s.did('folder', 'add', path))]
}

async function conflicted(s) {
  const path = await directory(s)
  await writeFile(join(path, 'note.conflict-two-1a2b3c4d'), 'other text')
  await s.did('folder', 'add', path)
  await s.did('folder', 'status', basename(path), '--wait')
  return [basename(path), 'note.conflict-two-1a2b3c4d', '--keep', 'both']
}

async function trashed(s) {
  const [name, copy] = await conflicted(s)
  await s.did('folder', 'settle', name, copy, '--keep', 'copy')
  return [name]
}

async function keyed(s) {
  const [name] = await added(s)
  return [name, /# id: (\w+)/.exec(await s.did('folder', 'key', 'add', name))![1]]
}

export const CASES: Cases = {
  'folder add': { args: async (s) => [await directory(s)], says: /^AGE-SECRET-KEY-1/m, has: 'recoveryKey' },
  'folder join': { args: left, says: /now syncs/, has: 'directory' },
  'folder only': { args: async (s) => [...(await added(s)), 'note'], says: /holds only/, has: 'only' },
  'folder symlinks': { args: async (s) => [...(await added(s)), 'on'], says: /syncs symbolic links/, has: 'symlinks' },
  'folder direct': {
    args: async (s) => [...(await added(s)), 'off'],
    says: /only through its home cell/,
    has: 'direct',
  },
  'folder ls': { args: async (s) => (await added(s), []), says: /1 file/, has: 'folders' },
  'folder status': { args: added, says: /Copies/, has: 'skipped' },
  'folder history': { args: added, says: /baf/, has: 'versions' },
  'folder restore': { args: async (s) => [...(await added(s)), '--to', await s.file()], says: /1 file/, has: 'files' },
  'folder recover': { args: unhosted, says: /no host that answered/, has: false, codes: [8] },
  'folder key add': { args: added, says: /^AGE-SECRET-KEY-1/m, has: 'recoveryKey' },
  'folder key ls': { args: added, says: /first/, has: 'keys' },
  'folder key revoke': { args: keyed, says: /is revoked/, has: 'key' },
  'folder link': {
    args: async (s) => [...(await added(s)), 'note'],
    says: /no reachable node of this cell serves HTTPS/,
    has: false,
    codes: [4],
  },
  'folder links': { args: added, says: /has no links/, has: 'links' },
  'folder unlink': {
    args: async (s) => [...(await added(s)), 'k3j5x7q2ma'],
    says: /no such link/,
    has: false,
    codes: [3],
  },
  'folder settle': { args: conflicted, says: /now note \(two\)/, has: 'copy' },
  'folder trash ls': { args: trashed, says: /yes +note/, has: 'files' },
  'folder trash restore': {
    args: async (s) => [...(await trashed(s)), 'note'],
    says: /note \(restored\)/,
    has: 'restored',
  },
  'folder trash empty': { args: trashed, says: /deleted 1 file/, has: 'bytes' },
  'folder keep': {
    args: async (s) => [...(await added(s)), '--thin-after', '2d'],
    says: /one of each day/,
    has: 'keepSeconds',
  },
  'folder prune': { args: added, says: /now begins at/, has: 'freedBytes' },
  'folder move': { args: added, says: /has not left the mesh/, has: false, codes: [4] },
  'folder pause': { args: added, says: /is paused/, has: 'state' },
  'folder resume': { args: added, says: /is resumed/, has: 'state' },
  'folder share': { args: async (s) => [...(await added(s)), 'two'], says: /two +writer/, has: 'members' },
  'folder unshare': { args: shared, says: /owner/, has: 'members' },
  'folder hosts': { args: async (s) => [...(await added(s)), '--with', ''], says: /none/, has: 'hosts' },
  'folder rm': { args: added, says: /local files are kept/, has: 'id' },
}
