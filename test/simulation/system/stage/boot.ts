/** Lets code that was written for a `Stage` of real processes run on the simulated system. */
import childProcess from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire, registerHooks, syncBuiltinESMExports } from 'node:module'
import { basename } from 'node:path'
import { BIN } from '../../../helpers/kairos.ts'
import { boot, buildProgram, type System } from '../index.ts'
import { currentTask, LOOPBACK, tester, unsimulated } from '../kernel.ts'
import { levelBinding } from '../level/binding.ts'
import { replace } from '../patch.ts'
import type { Process } from '../process/process.ts'
import { killSimulated } from '../process/view.ts'
import { Child } from './child.ts'

const REAL_HERE = new URL('../../../helpers/here.ts', import.meta.url).href
const SIMULATED_HERE = new URL('here.ts', import.meta.url).href

/** Does the work of `test/helpers/time/calendar-preload.cjs`. */
function followCalendar({ machine, end }: Process, file: string, name = ''): void {
  const read = (): void => {
    const { today, errors } = JSON.parse(readFileSync(file, 'utf8'))
    machine.clockErrorMs = (today + (errors[name] ?? 0)) * 86_400_000
  }
  const timer = setInterval(read, 100)
  read()
  void end.then(() => clearInterval(timer))
}

/** A machine is named after the directory of its node. All have the address 127.0.0.1, as on a real stage. */
function spawn(system: System, [bin, ...args]: string[], given: NodeJS.ProcessEnv = {}): Child {
  if (bin !== BIN || currentTask() !== tester) unsimulated(`the start of another program (${bin})`)
  const env = Object.fromEntries(Object.entries(given).filter(([name, value]) => process.env[name] !== value))
  const calendar = env['CALENDAR_FILE']
  if (env['NODE_OPTIONS'] !== undefined && calendar === undefined) unsimulated('NODE_OPTIONS')
  const name = args.includes('--path') ? basename(args[args.indexOf('--path') + 1]!) : 'stage'
  const started = system.machine(name, LOOPBACK).spawnWithOpenInput(args, env)
  if (calendar !== undefined) followCalendar(started, calendar, env['CALENDAR_NAME'])
  return new Child(started)
}

/** Import `test/helpers/processes.ts` only after this. */
export async function bootForStage(options: { seed: number; sharesModules?: boolean }): Promise<System> {
  const system = await boot({ ...options, program: await buildProgram() })
  // `freePort` begins at a port that follows from these two.
  delete process.env['MOCHA_WORKER_ID']
  replace(process, { pid: 0, kill: killSimulated })
  replace(childProcess, {
    spawn: (_node: string, args: string[], more?: { env?: NodeJS.ProcessEnv }) => spawn(system, args, more?.env),
  })
  syncBuiltinESMExports()
  // Some tests open the stores of a stopped node.
  const require = createRequire(import.meta.url)
  require.cache[require.resolve('classic-level/binding.js')] = { exports: levelBinding, loaded: true } as NodeJS.Module
  registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context)
      return found.url === REAL_HERE ? { ...found, url: SIMULATED_HERE } : found
    },
  })
  return system
}
