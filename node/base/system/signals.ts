import type { ChildProcess } from 'node:child_process'
import { IS_WINDOWS } from './system.ts'

/** Asks a node that has a channel to this process to stop in order. Any signal would end it at once on Windows. */
export function askToStop(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): void {
  if (!IS_WINDOWS) child.kill(signal)
  else if (child.connected) child.disconnect()
}

/** Ends this process by a signal that it has received. Windows reports a closed terminal as SIGHUP, but cannot send it. */
export function dieOf(signal: NodeJS.Signals): void {
  process.kill(process.pid, IS_WINDOWS ? 'SIGKILL' : signal)
}
