import { setTimeout as delay } from 'node:timers/promises'

/** Holds a process as a machine that hangs would be held; whatever happens, it goes on. */
export async function pause(pid: number, ms: number): Promise<void> {
  process.kill(pid, 'SIGSTOP')
  try {
    await delay(ms)
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

/** The environment of a process whose clock is so many minutes off. */
export function clockOff(minutes: number): NodeJS.ProcessEnv {
  const code = `const Real = Date, off = ${minutes * 60_000}
    globalThis.Date = class extends Real {
      constructor(...at) { super(...(at.length === 0 ? [Real.now() + off] : at)) }
      static now() { return Real.now() + off }
    }`
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` }
}
