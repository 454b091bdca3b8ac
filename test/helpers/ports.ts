import { createServer } from 'node:net'
import { JOBS } from '../tools/runner/jobs.ts'

/** Below the ports that the system gives out by itself: none of these is taken by a connection or a port 0. */
const LOWEST = 10_000
const WORKERS = Math.max(4, JOBS)
const PER_WORKER = Math.floor(20_000 / WORKERS)
/** A worker has its own ports: one that a node gives back until it starts again is taken by no other test. */
const FIRST = LOWEST + (Number(process.env['MOCHA_WORKER_ID'] ?? 0) % WORKERS) * PER_WORKER
/** Runs of the tests at the same time begin at different places. */
const STEP = 250

let next = (process.pid * STEP) % PER_WORKER

/** A port of loopback that nobody has, for a node that is to have the same one when it starts again. */
export async function freePort(): Promise<number> {
  for (;;) {
    const { port, isHeld, release } = await holdPort(FIRST + (next++ % PER_WORKER))
    await release()
    if (isHeld) return port
  }
}

export interface HeldPort {
  port: number
  /** false where somebody else has it */
  isHeld: boolean
  release(): Promise<void>
}

/** Listens on a port, so that nobody else can. @param wanted - 0: any */
export async function holdPort(wanted: number): Promise<HeldPort> {
  const server = createServer()
  const isHeld = await new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false))
    server.listen(wanted, '127.0.0.1', () => resolve(true))
  })
  const address = server.address()
  const port = address !== null && typeof address === 'object' ? address.port : wanted
  const release = async () => (isHeld ? new Promise<void>((resolve) => server.close(() => resolve())) : undefined)
  return { port, isHeld, release }
}
