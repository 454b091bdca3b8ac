import { kairos } from '../../../protocols/shared/advice.ts'
import type { RunningNode } from '../../node.ts'
import { forgetAllocatorSettings } from '../../base/host/allocator.ts'
import { saveCode } from '../../base/host/code-cache.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import type { Config } from '../../base/config/schema.ts'
import { fitHeapToLoad, keepHeapSmall, keepTickShape, shrinkHeap, tuneHeap } from '../../base/host/heap.ts'
import { applyConfiguredPaths, resolvePaths } from '../../base/config/paths.ts'
import { forgetStartFailure, recordStartFailure } from '../../base/host/start-failure.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { whenLeftBehind } from '../../base/cli/termination.ts'
import { becomeOwner } from '../../base/system/owner.ts'

/** A terminal, npm and this program's own launcher may all pass on the same Ctrl-C. */
const SAME_SIGNAL_MS = 500
/** SIGBREAK is Ctrl-Break on Windows. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK'] as const

export const register: Register = (program, io) => {
  const command = program
    .command('run')
    .description('run the node until Ctrl-C or SIGTERM; a second signal stops it immediately')
    .option('--insecure-listen', 'let the API accept connections from other machines without TLS (api.insecure_listen)')
    .option('--log-level <level>', 'lowest level that is logged (logging.level)')
    .option('--wait', 'wait until the drives with the directories of the node are mounted')
    .action(async (flags: { insecureListen?: true; logLevel?: string; wait?: true }) => {
      forgetAllocatorSettings()
      keepTickShape()
      const stopAsked = stopRequest(io.env)
      const starting = start(io, { 'api.insecure_listen': flags.insecureListen, 'logging.level': flags.logLevel })
      // Every service runs the node with --wait.
      const { node, config } = await (flags.wait ? recorded(io, starting) : starting)
      await announce(io, node)
      endLoading(node, config)
      await Promise.race([stopAsked, node.stopped])
      await node.stop()
      await node.stopped
    })
  examples(command, 'kairos run', 'kairos run --log-level debug')
}

async function recorded<T>({ flags, env }: Io, starting: Promise<T>): Promise<T> {
  const { root } = resolvePaths({ path: flags.path, env })
  try {
    const started = await starting
    await forgetStartFailure(root)
    return started
  } catch (error) {
    await recordStartFailure(root, error)
    throw error
  }
}

async function start(io: Io, overrides: Record<string, unknown>): Promise<{ node: RunningNode; config: Config }> {
  const { flags, env } = io
  const [{ loadConfig }, { createLog }, { startNode }] = await Promise.all([
    import('../../base/config/node-config.ts'),
    import('../../base/telemetry/log.ts'),
    import('../../node.ts'),
  ])
  const { checkConfig, raiseSourceValues } = await import('../../sensing/coherence/index.ts')
  const { passphraseFrom } = await import('../../base/sealing/node-key.ts')
  const paths = resolvePaths({ path: flags.path, env })
  const loaded = await loadConfig({ path: paths.config, env, flags: overrides })
  const { config, raised } = raiseSourceValues(loaded)
  checkConfig(config)
  for (const sentence of raised) io.note(sentence)
  becomeOwner(applyConfiguredPaths(paths, config), io)
  const isWatched = io.stderr.isTTY === true && flags.json === undefined
  const isShort = isWatched && loaded.sources['logging.format'] === 'default'
  const log = createLog({ ...config.logging, ...(isShort && { format: 'terminal' }) })
  const node = await startNode({ paths, config, log, passphrase: passphraseFrom(io) })
  return { node, config }
}

/**
 * Saves the compile cache for the next start, and releases the memory that loading the modules used. V8
 * would otherwise keep 40 MB of empty heap, which a running node does not need.
 */
function endLoading({ scheduler }: RunningNode, { footprint }: Config): void {
  saveCode()
  // The flags change only now, because V8 ignores a compile cache that was made under other flags.
  tuneHeap()
  if (footprint === 'small') keepHeapSmall()
  shrinkHeap()
  scheduler.schedule([{ name: 'fit the heap to the load', everyMs: 1000, run: fitHeapToLoad(footprint === 'small') }])
}

async function announce(io: Io, { operations, api }: RunningNode): Promise<void> {
  const node = operations.id()
  if (io.flags.json) await io.row({ ready: true, api, ...node }, () => '')
  io.note(`ready: ${node.name}, ${node.role} of cell ${node.cell}, ${node.peerId}, API ${api}`)
  advise(io, `page: ${api}/, which ${kairos('ui')} opens signed in`)
}

/** Resolves at the first signal, or when the process that started this one has gone; the second signal exits. */
function stopRequest(env: NodeJS.ProcessEnv): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  let first: number | undefined
  const onSignal = () => {
    const now = performance.now()
    if (first !== undefined && now - first > SAME_SIGNAL_MS) process.exit(EXIT.interrupted)
    first ??= now
    resolve()
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  process.once('disconnect', () => resolve())
  // The parent may have ended while this program was loading.
  if (process.connected === false) resolve()
  if (env['npm_command'] !== undefined) whenLeftBehind(resolve)
  return promise
}
