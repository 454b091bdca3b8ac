// A worker thread that runs one job after another.
import { link } from './link.ts'
import { runModule, type World } from './run-module.ts'
import { runScript } from './run-script.ts'
import { decodeScript, type Script } from './script.ts'
import { Stop, type Outcome, type Question, type Report, type Task } from './task.ts'
import { Files } from './wasi/inodes.ts'
import { instrument, isModule } from './wasm/instrument.ts'
import { MODULE_RUNTIME, runtimeOf } from './web.ts'

/** The start of stderr is sent at once, so that it survives a time limit. Its end usually says what went wrong. */
const [LOG_HEAD_BYTES, LOG_TAIL_BYTES] = [32_768, 8192]
/** Only the end of a thread frees the memory of an instance promptly. */
const LARGE_BYTES = 64 * 2 ** 20

/** A script chooses the message of its exception, which must not carry its whole memory into the node. */
const MAX_MESSAGE_LENGTH = 2000

type Program = { script: Script } | { module: WebAssembly.Module }

let last: { key: string; program: Program } | undefined

const report = (message: Report): void => link.send(message)

function ask(question: Question): unknown {
  try {
    return link.ask(question)
  } catch (error) {
    throw error instanceof RangeError ? error : new Stop('input', (error as Error).message)
  }
}

function load(task: Task): Program {
  const bytes = ask({ type: 'program' }) as Uint8Array
  if (isModule(bytes)) return { module: new WebAssembly.Module(instrument(bytes, task)) }
  const script = decodeScript(bytes)
  if (script === undefined) throw new Stop('invalid', 'the program is neither a WebAssembly module nor a packed script')
  return { script }
}

function createLog(files: Files): { write(bytes: Uint8Array): void; flush(stdout?: Uint8Array): void } {
  let total = 0
  let tail: Uint8Array = new Uint8Array()
  return {
    write(bytes) {
      files.charge(bytes.length)
      const head = bytes.subarray(0, Math.max(0, LOG_HEAD_BYTES - total))
      total += bytes.length
      // A view would be sent with the whole memory behind it.
      if (head.length > 0) report({ type: 'log', bytes: Uint8Array.from(head) })
      const rest = bytes.subarray(head.length).subarray(-LOG_TAIL_BYTES)
      if (rest.length > 0) tail = Buffer.concat([tail, rest]).subarray(-LOG_TAIL_BYTES)
    },
    flush(stdout = new Uint8Array()) {
      const omitted = total - LOG_HEAD_BYTES - tail.length
      const gap = Buffer.from(omitted > 0 ? `\n[${omitted} bytes omitted]\n` : '')
      if (tail.length > 0) report({ type: 'log', bytes: Uint8Array.from([...gap, ...tail]) })
      if (stdout.length > 0) report({ type: 'log', bytes: stdout.slice(-LOG_TAIL_BYTES) })
    },
  }
}

async function run(world: World): Promise<Outcome> {
  const { task, files } = world
  try {
    const key = `${task.programKey} ${task.memoryBytes} ${task.fuel}`
    if (last?.key !== key) last = { key, program: load(task) }
    const { program } = last
    report({ type: 'started' })
    const exitCode = 'script' in program ? await runScript(program.script, world) : runModule(program.module, world)
    const outcome = { exitCode, stdout: files.stdout.bytes.slice(0, files.stdout.size), out: files.collect() }
    return { ...outcome, runtime: 'script' in program ? runtimeOf(program.script) : MODULE_RUNTIME }
  } catch (error) {
    if (error instanceof Stop) return { cause: error.reason, message: error.message.slice(0, MAX_MESSAGE_LENGTH) }
    if ((error as Error).name === 'CompileError') return { cause: 'invalid', message: (error as Error).message }
    throw error
  }
}

link.onMessage(async (task: Task) => {
  const files = new Files(task.inputs, task.outputBytes, ask)
  const stdin = files.input(task.stdin ?? { name: '', type: 'file', size: 0, ref: '' })
  const log = createLog(files)
  const world: World = { task, files, stdin, log: log.write, usedBytes: 0 }
  const outcome = await run(world)
  // A program that was stopped has no result, so the end of its stdout would otherwise be lost.
  log.flush(
    'cause' in outcome && outcome.cause !== 'output' ? files.stdout.bytes.subarray(0, files.stdout.size) : undefined,
  )
  report({ type: 'ended', outcome, isLarge: world.usedBytes > LARGE_BYTES })
})
