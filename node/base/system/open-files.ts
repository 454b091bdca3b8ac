/** Finds the programs that have files open for writing. It sees the programs of the node's user, and all if that is root. */
import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync, type Stats } from 'node:fs'
import { basename } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import { IS_LINUX, IS_MAC } from './system.ts'
import { runTool } from './tools.ts'

/** The search lets other work run after this long. */
const TURN_MS = 5
const PATHS_PER_LSOF = 200
const SHARED_WRITABLE_MAP = /^\S+ .w.s \S+ \S+ (\d+) +(\/.*)$/gm

/** Maps each path that is open for writing to the name of a program. Windows refuses to move such a file by itself. */
export async function findWriters(paths: readonly string[]): Promise<Map<string, string>> {
  if (paths.length === 0) return new Map()
  if (IS_LINUX) return findInProc(paths)
  return IS_MAC ? findWithLsof(paths, '/usr/sbin/lsof') : new Map()
}

const processIds = (): string[] => orUndefined(() => readdirSync('/proc'))?.filter((name) => /^\d+$/.test(name)) ?? []

const mapsOf = (pid: string): Iterable<RegExpExecArray> =>
  (orUndefined(() => readFileSync(`/proc/${pid}/maps`, 'utf8')) ?? '').matchAll(SHARED_WRITABLE_MAP)

/** Returns the inodes of the files that programs write through memory, which changes no time. Only Linux tells them. */
export function findMappedInodes(): Set<number> {
  return new Set((IS_LINUX ? processIds() : []).flatMap((pid) => Array.from(mapsOf(pid), ([, inode]) => Number(inode))))
}

/** A container sees a file under another directory, so only the name and the inode are compared. */
async function findInProc(paths: readonly string[]): Promise<Map<string, string>> {
  const byName = Map.groupBy(paths, (path) => basename(path))
  const found = new Map<string, string>()
  const note = (pid: string, target: string, isSame: (stats: Stats) => boolean): void => {
    for (const path of byName.get(basename(target)) ?? [])
      if (orUndefined(() => isSame(lstatSync(path))))
        found.set(path, orUndefined(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim()) || 'a program')
  }
  let turnMs = performance.now()
  for (const pid of processIds()) {
    const descriptors = orUndefined(() => readdirSync(`/proc/${pid}/fd`))
    if (descriptors === undefined) continue
    for (const link of descriptors.map((name) => `/proc/${pid}/fd/${name}`))
      note(pid, orUndefined(() => readlinkSync(link)) ?? '', ({ dev, ino }) => {
        // The mode of the link tells how the file was opened.
        const open = (lstatSync(link).mode & 0o200) === 0 ? undefined : statSync(link)
        return open?.dev === dev && open.ino === ino
      })
    for (const [, inode, target] of mapsOf(pid)) note(pid, target!, ({ ino }) => ino === Number(inode))
    if (performance.now() - turnMs < TURN_MS) continue
    await setImmediate()
    turnMs = performance.now()
  }
  return found
}

/** lsof escapes some characters of a name, so the files are told apart by their inodes. */
export async function findWithLsof(paths: readonly string[], lsof: string): Promise<Map<string, string>> {
  const found = new Map<string, string>()
  const byInode = Map.groupBy(paths, (path) => orUndefined(() => `${lstatSync(path, { bigint: true }).ino}`))
  byInode.delete(undefined)
  const present = [...byInode.values()].flat()
  while (present.length > 0) {
    // It exits with 1 if any of the files is not open.
    const { stdout } = await runTool(lsof, ['-wnP', '-Fcfai', '--', ...present.splice(0, PATHS_PER_LSOF)])
    let [program, access] = ['', '']
    for (const line of stdout.split('\n')) {
      const [field, value] = [line[0], line.slice(1)]
      if (field === 'c') program = value
      else if (field === 'f' || field === 'a') access = field === 'a' ? value : ''
      else if (field === 'i' && /[wu]/.test(access))
        for (const path of byInode.get(value) ?? []) found.set(path, program)
    }
  }
  return found
}
