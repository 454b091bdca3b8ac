/** Takes the place of `test/helpers/here.ts`, so that what a `Stage` runs in the test's process is simulated too. */
import { ended, startKairos, type Ended, type RunOptions } from '../../../helpers/kairos.ts'
import { unsimulated } from '../kernel.ts'
import type { Child } from './child.ts'

export function kairosHere(args: string[], options: RunOptions = {}, interrupt?: AbortSignal): Promise<Ended> {
  const child = startKairos(args, options)
  child.stdin.end(options.input)
  interrupt?.addEventListener('abort', () => child.kill('SIGINT'))
  return ended(child)
}

export async function runHere(path: string, env: NodeJS.ProcessEnv = {}) {
  const { simulated } = startKairos(['--path', path, 'run'], { env }) as unknown as Child
  const { end, ready } = simulated
  if (!(await ready)) {
    const code = /^error (E_\w+)/m.exec(simulated.stderr)?.[1]
    throw Object.assign(new Error(simulated.stderr, { cause: await end }), { code })
  }
  let isStopping = false
  return {
    end,
    stop(): Promise<Ended> {
      // A second signal would end the node at once.
      if (!isStopping) simulated.kill()
      isStopping = true
      return end
    },
    get node(): never {
      return unsimulated('access to the objects of a node')
    },
  }
}

export function told(error: Error, { json = false } = {}): Ended {
  return json ? unsimulated('a refusal as JSON') : (error.cause as Ended)
}
