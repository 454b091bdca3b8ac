import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { IS_LINUX } from '../../../base/system/system.ts'

interface Running {
  pid: number
  parent: number
  group: number
  /** Tells a process from a later one with the same id. */
  started: string
}

/** A command and its descendants, including those that have left its process group. */
export class ProcessTree {
  readonly #root: number
  readonly #hasGroup: boolean
  #known: Map<number, string> | undefined

  /** @param hasGroup - whether the command leads a process group of its own */
  constructor(root: number, hasGroup: boolean) {
    this.#root = root
    this.#hasGroup = hasGroup
  }

  /** Lists the processes that still run. It remembers them, so that it finds them again when their parent has ended. */
  look(): number[] {
    const all = runningProcesses()
    const isKnown = ({ pid, group, started }: Running): boolean =>
      (this.#hasGroup && group === this.#root) ||
      (this.#known === undefined ? pid === this.#root : this.#known.get(pid) === started)
    const found = new Set(all.filter(isKnown))
    for (const { pid } of found) for (const one of all) if (one.parent === pid) found.add(one)
    this.#known = new Map([...found].map(({ pid, started }) => [pid, started]))
    return [...this.#known.keys()]
  }

  send(signal: NodeJS.Signals): void {
    for (const pid of this.look()) {
      try {
        process.kill(pid, signal)
      } catch {
        // The process has just ended, or belongs to another user.
      }
    }
  }
}

/** Leaves out zombies. The list is empty on a system that has neither /proc nor ps. */
function runningProcesses(): Running[] {
  const rows = IS_LINUX ? readdirSync('/proc').flatMap(rowOfProc) : rowsOfPs()
  return rows
    .filter(([, state = 'Z']) => !state.startsWith('Z'))
    .map(([pid, , parent, group, ...started]) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      started: started.join(),
    }))
}

function rowOfProc(pid: string): string[][] {
  if (!/^\d+$/.test(pid)) return []
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The fields follow the program's name, which may contain spaces and brackets.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return [[pid, ...fields.slice(0, 3), fields[19]!]]
  } catch {
    return []
  }
}

function rowsOfPs(): string[][] {
  const columns = ['pid', 'stat', 'ppid', 'pgid', 'lstart'].flatMap((name) => ['-o', `${name}=`])
  const { stdout } = spawnSync('ps', ['-A', ...columns], { encoding: 'latin1' })
  return (stdout ?? '').split('\n').map((line) => line.trim().split(/\s+/))
}
