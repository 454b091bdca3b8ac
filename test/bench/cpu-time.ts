import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'

const CALM = { windowMs: 500, cpuMs: 60, windows: 40 }

/** Linux counts user and system time in ticks of 10 ms. */
export function readCpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1].split(' ')
  return 10 * (Number(fields[11]) + Number(fields[12]))
}

/** Waits until the processes have done what they put off, which would otherwise slow the other side's round. */
export async function awaitCalm(pids: number[]): Promise<void> {
  const sum = (): number => pids.reduce((total, pid) => total + readCpuMs(pid), 0)
  for (let window = 0; window < CALM.windows; window++) {
    const before = sum()
    await delay(CALM.windowMs)
    if (sum() - before <= CALM.cpuMs) return
  }
  throw new Error('the nodes stay busy after their round')
}
