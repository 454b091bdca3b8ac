/** What the program sees as `process`. Each member answers for the simulated process that is running at the moment. */
import { USER_ID } from '../disk/inode.ts'
import { ROOT } from '../disk/tree.ts'
import { currentTask, DEATH, state, unsimulated } from '../kernel.ts'
import { forbid, replace, systemError } from '../patch.ts'
import { Process, processes } from './process.ts'

const NODE = '/usr/bin/node'
const MEMORY = { rss: 2 ** 27, heapTotal: 2 ** 26, heapUsed: 2 ** 25, external: 0, arrayBuffers: 0 }
const CHAINED = ['on', 'once', 'off', 'addListener', 'prependListener', 'removeListener', 'removeAllListeners']

function own(): Process {
  const task = currentTask()
  return task instanceof Process ? task : unsimulated('code of the program outside a process')
}

/** No signal reaches a real process. */
export function killSimulated(pid: number, signal?: NodeJS.Signals | 0): true {
  const target = processes.get(pid)
  if (target === undefined) throw systemError('ESRCH', 'kill')
  if (signal !== 0 && !currentTask().isDead) target.kill(signal)
  return true
}

function hrtime([seconds, nanoseconds]: [number, number] = [0, 0]): [number, number] {
  const passed = Math.round(state.nowMs * 1e6) - seconds * 1e9 - nanoseconds
  return [Math.floor(passed / 1e9), passed % 1e9]
}

export const processView: object = replace(Object.create(process), {
  get pid() {
    return own().pid
  },
  get argv() {
    return [NODE, '/usr/bin/kairos', ...own().launch.args]
  },
  get env() {
    return own().launch.env
  },
  get stdin() {
    return own().streams?.stdin
  },
  get stdout() {
    return own().streams?.stdout
  },
  get stderr() {
    return own().streams?.stderr
  },
  exit(code = 0): never {
    own().exit(code)
    throw DEATH
  },
  kill: killSimulated,
  listeners: (name: string) => own().events.listeners(name),
  listenerCount: (name: string) => own().events.listenerCount(name),
  ppid: 1,
  platform: 'linux',
  execPath: NODE,
  execArgv: [],
  connected: undefined,
  send: undefined,
  cwd: () => ROOT,
  getuid: () => USER_ID,
  geteuid: () => USER_ID,
  hrtime: Object.assign(hrtime, { bigint: () => BigInt(Math.round(state.nowMs * 1e6)) }),
  uptime: () => performance.now() / 1000,
  cpuUsage: () => ({ user: 0, system: 0 }),
  threadCpuUsage: () => ({ user: 0, system: 0 }),
  memoryUsage: Object.assign(() => MEMORY, { rss: () => MEMORY.rss }),
  availableMemory: () => 2 ** 32,
  constrainedMemory: () => 0,
  getActiveResourcesInfo: () => [],
  _getActiveHandles: () => [],
  _getActiveRequests: () => [],
})

for (const name of CHAINED)
  replace(processView, {
    [name](...args: unknown[]) {
      Reflect.apply(Reflect.get(own().events, name), own().events, args)
      return processView
    },
  })
forbid(processView, 'process', ['execve', 'chdir', 'abort', 'resourceUsage'])
