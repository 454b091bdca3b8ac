// The processor time of a thread of the runner, with that of the work which Node's thread pool has done for it.
let borrowed = 0

const msOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000

export const borrowedMs = (): number => borrowed
export const cpuMs = (): number => msOf(process.threadCpuUsage()) + borrowed

/**
 * Charges this thread for work in the pool. Node does not tell that work's processor time, but it can exceed neither the
 * time that has passed nor what the other threads have used meanwhile.
 */
export async function borrow<Value>(work: () => Promise<Value>): Promise<Value> {
  const [began, all, own] = [performance.now(), process.cpuUsage(), process.threadCpuUsage()]
  try {
    return await work()
  } finally {
    const othersMs = msOf(process.cpuUsage(all)) - msOf(process.threadCpuUsage(own))
    borrowed += Math.max(0, Math.min(performance.now() - began, othersMs))
  }
}
