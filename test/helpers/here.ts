import { PassThrough, Writable } from 'node:stream'
import { report } from '../../node/base/cli/failure.ts'
import { createIo, type Streams } from '../../node/base/cli/io.ts'
import { loadConfig } from '../../node/app/start/configuration.ts'
import { resolvePaths } from '../../node/base/config/paths.ts'
import { freshBundle } from '../../node/fresh-bundle.js'
import { Parts } from '../../node/run-script.js'
import { startNode, type RunningNode } from '../../node/node.ts'
import { createLog } from '../../node/base/telemetry/log.ts'
import type { Ended, RunOptions } from './kairos.ts'

const NEVER = new AbortController().signal

/** From the bundle, as users get it. Like the program itself, this falls back to the sources when they are newer. */
const bundle = process.env['TEST_EXTRAS'] === undefined ? freshBundle() : undefined
const { runCommand } =
  bundle === undefined ? await import('../../node/app/start/command-line.ts') : new Parts(bundle).load('commands.js')

type Told = Pick<RunOptions, 'env' | 'input'>

/** The command line in the test's own process: the same program, without the seconds that a process takes to load it. */
export async function kairosHere(args: string[], options: Told = {}, interrupt = NEVER): Promise<Ended> {
  const { streams, written } = memoryStreams(options)
  const code = await runCommand(args, streams, interrupt)
  return { code, ...written() }
}

/** A node that runs in the test's own process. */
export interface NodeHere {
  node: RunningNode
  /** Settles when the node has stopped, with its exit code and its log. */
  end: Promise<Ended>
  stop(): Promise<Ended>
}

/** Starts a node as `kairos run` does, but for the signals. @throws why it does not start */
export async function runHere(path: string, env: NodeJS.ProcessEnv = {}): Promise<NodeHere> {
  const paths = resolvePaths({ path, env })
  const { config } = await loadConfig({ path: paths.config, env })
  let log = ''
  const write = (line: string) => void (log += line)
  const node = await startNode({ paths, config, log: createLog({ ...config.logging, write }) })
  const end = node.stopped.then(
    () => ({ code: 0, stdout: '', stderr: log }),
    (error: unknown) => {
      const { stderr, ...ended } = told(error)
      return { ...ended, stderr: log + stderr }
    },
  )
  return { node, end, stop: () => node.stop().then(() => end) }
}

/** How the command line ends with this error, and what it says of it. */
export function told(error: unknown, flags: { json?: true } = {}): Ended {
  const { streams, written } = memoryStreams({})
  const io = createIo(streams, () => ({ progress: false, ...flags }), NEVER)
  return { code: report(io, error), ...written() }
}

function memoryStreams({ env = {}, input = '' }: Told): { streams: Streams; written: () => Omit<Ended, 'code'> } {
  const [stdout, stderr]: [Buffer[], Buffer[]] = [[], []]
  const into = (chunks: Buffer[]) =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        chunks.push(chunk)
        done()
      },
    })
  return {
    streams: { stdin: new PassThrough().end(input), stdout: into(stdout), stderr: into(stderr), env },
    written: () => ({ stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() }),
  }
}
