import { readFile } from 'node:fs/promises'

const KIB_PER_MB = 1e6 / 1024

/** @returns MB (10⁶ bytes) of memory that the process holds now */
export async function residentMb(pid: number | undefined, field = 'VmRSS'): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'latin1')
  const kib = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1]
  return Number(kib) / KIB_PER_MB
}
