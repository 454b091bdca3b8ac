/** What a process can learn about its machine and about V8, and where its uncaught errors go. */
import childProcess from 'node:child_process'
import dns from 'node:dns'
import fs from 'node:fs'
import http2 from 'node:http2'
import os from 'node:os'
import perfHooks from 'node:perf_hooks'
import v8 from 'node:v8'
import threads from 'node:worker_threads'
import { USER_ID } from '../disk/inode.ts'
import { makeDirectories, ROOT } from '../disk/tree.ts'
import { count, currentTask, LOOPBACK, state, tester, unsimulated } from '../kernel.ts'
import { forbid, replace, systemError, wrap, type AnyFunction } from '../patch.ts'
import { processes } from './process.ts'

/** The program asks these for facts, and must also work where they are not installed. */
const ABSENT_PROGRAMS = ['systemctl', 'loginctl', 'dpkg-query', 'dpkg', 'rpm', 'pacman', 'apk']

function describeInterface(address: string) {
  const internal = address === LOOPBACK
  return [{ address, netmask: '255.0.0.0', family: 'IPv4', mac: '00:00:00:00:00:00', internal, cidr: `${address}/8` }]
}

function describeMachine(): void {
  const homedir = (): string => `${ROOT}/${currentTask().machine.name}`
  makeDirectories(`${ROOT}/tmp`)
  replace(os, {
    homedir,
    tmpdir: () => `${ROOT}/tmp`,
    hostname: () => currentTask().machine.name,
    userInfo: () => ({ uid: USER_ID, gid: USER_ID, username: 'user', homedir: homedir(), shell: null }),
    networkInterfaces() {
      const { host } = currentTask().machine
      return { lo: describeInterface(LOOPBACK), ...(host !== LOOPBACK && { eth0: describeInterface(host) }) }
    },
    cpus: () => [{ model: 'simulated', speed: 1000, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }],
    availableParallelism: () => 1,
    loadavg: () => [0, 0, 0],
    freemem: () => 2 ** 32,
    totalmem: () => 2 ** 33,
    release: () => '6.0.0',
    uptime: () => state.nowMs / 1000,
    setPriority() {},
  })
  wrap(process, 'cwd', (real) => (currentTask() === tester ? real() : ROOT))
  // The lock of a node's directory names the start of its holder. No id is used twice, so all can have the same start.
  wrap(fs, 'readFileSync', (real, args) => {
    if (args[0] === '/proc/sys/kernel/random/boot_id') return 'simulated\n'
    const pid = Number(/^\/proc\/(\d+)\/stat$/.exec(args[0])?.[1])
    return processes.has(pid) ? `${pid} (kairos) S${' 1'.repeat(20)}` : real(...args)
  })
}

function execFile(program: string, ...rest: any[]): void {
  if (!ABSENT_PROGRAMS.includes(program)) unsimulated(`the program ${program}`)
  count(`absent: ${program}`)
  setImmediate(rest.at(-1), systemError('ENOENT', `spawn ${program}`), '', '')
}

/** The locks of libp2p listen for other threads, of which there are none. */
class LoneChannel extends EventTarget {
  postMessage(): void {}
  close(): void {}
  unref(): void {}
}

function closeWaysOut(): void {
  for (const target of [globalThis, threads]) replace(target, { BroadcastChannel: LoneChannel })
  replace(childProcess, { execFile })
  forbid(childProcess, 'child_process', ['spawn', 'spawnSync', 'fork', 'exec', 'execSync', 'execFileSync'])
  forbid(threads, 'worker_threads', ['Worker'])
  forbid(http2, 'http2', ['connect', 'performServerHandshake'])
  forbid(process, 'process', ['dlopen'])
  for (const target of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype]) {
    const queries = Object.getOwnPropertyNames(target).filter((name) => /^(lookup|resolve|reverse)/.test(name))
    forbid(target, 'dns', queries)
  }
}

class StrongRef {
  readonly #target: object

  constructor(target: object) {
    this.#target = target
  }

  deref(): object {
    return this.#target
  }
}

class SilentObserver {
  register(): void {}
  unregister(): void {}
  observe(): void {}
  disconnect(): void {}
}

/** The nodes must neither tune the shared heap nor notice when it is collected. */
function hideGarbageCollector(): void {
  const heap = { used_heap_size: 2 ** 25, total_heap_size: 2 ** 26, heap_size_limit: 2 ** 32 }
  replace(v8, { setFlagsFromString() {}, getHeapStatistics: () => heap, getHeapSpaceStatistics: () => [] })
  replace(globalThis, { WeakRef: StrongRef, FinalizationRegistry: SilentObserver })
  replace(perfHooks, {
    PerformanceObserver: SilentObserver,
    monitorEventLoopDelay: () => replace(perfHooks.createHistogram(), { enable: () => false, disable: () => false }),
  })
}

function runGuarded(callback: AnyFunction, args: unknown[]): void {
  const task = currentTask()
  try {
    if (!task.isDead) callback(...args)
  } catch (error) {
    task.onUncaught(error)
  }
}

function routeUncaughtErrors(): void {
  const { nextTick } = process
  process.nextTick = (callback, ...args) => nextTick(runGuarded, callback, args)
  globalThis.queueMicrotask = (callback) => void Promise.resolve().then(() => runGuarded(callback, []))
  // Node restores the context of the promise first. Listeners of the tester get only the tester's own errors.
  wrap(process, 'emit', (real, args) => {
    const [[name, error], task] = [args, currentTask()]
    if (task === tester || (name !== 'unhandledRejection' && name !== 'uncaughtException')) return real(...args)
    task.onUncaught(error, name)
    return true
  })
}

export function simulateSurroundings(): void {
  describeMachine()
  closeWaysOut()
  hideGarbageCollector()
  routeUncaughtErrors()
}
