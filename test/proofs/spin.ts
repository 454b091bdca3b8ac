import { execFile } from 'node:child_process'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { Semaphore } from '../../protocols/shared/semaphore.ts'

const slots = new Semaphore(Math.min(4, availableParallelism()))

/** @returns the standard output. @throws if the program is missing or fails */
export function output(program: string, args: readonly string[], { cwd = '.', env = {}, input = '' } = {}) {
  return slots.run(
    () =>
      new Promise<string>((resolve, reject) => {
        const options = { cwd, env: { ...process.env, ...env }, maxBuffer: 2 ** 28 }
        const child = execFile(program, args, options, (error, stdout) =>
          error === null ? resolve(stdout) : reject(new Error(`${error.message}${stdout.slice(-2000)}`)),
        )
        // A search that rejects a trace does not read the rest of it.
        child.stdin!.on('error', () => undefined).end(input)
      }),
  )
}

/** Spin writes into the current folder, so each verifier gets its own. @returns that folder */
export async function compile(parent: string, text: string, flags: readonly string[]): Promise<string> {
  const cwd = await mkdtemp(join(parent, 'pan-'))
  await writeFile(join(cwd, 'model.pml'), text)
  await output('spin', ['-a', 'model.pml'], { cwd })
  await output('gcc', ['-w', '-DNOREDUCE', '-DMEMLIM=6000', ...flags, '-o', 'pan', 'pan.c'], { cwd })
  return cwd
}

/** Reads the report of a search. @throws if the search was cut short without finding an error */
export function verdictOf(report: string): { states: number; error: string | undefined } {
  const error = /^pan:1: (assertion violated.*|acceptance cycle.*)/m.exec(report)?.[1]
  const states = Number(/(\S+) states, stored/.exec(report)?.[1])
  if (error?.includes('invalid array index')) throw new Error(`the model is wrong: ${error}`)
  const isCut = /too small|out of memory|MEMLIM|not completed/i.test(report) || !report.includes('errors: 0\n')
  if (error === undefined && (isCut || !(states > 0))) throw new Error(`the search did not finish:\n${report}`)
  return { states, error }
}

/** @returns the verdict, and the steps that lead to an error */
export async function search(cwd: string, flags: readonly string[], defect: number) {
  const options = { cwd, env: { DEFECT: String(defect) } }
  const verdict = verdictOf(await output('./pan', ['-n', '-w22', '-m1000000', ...flags], options))
  const replay = verdict.error === undefined ? '' : await output('./pan', ['-S'], options)
  return { ...verdict, schedule: [...replay.matchAll(/^step (.*)/gm)].map(([, step]) => step).join(' ') }
}
