import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import type * as Esbuild from 'esbuild-wasm'

const require = createRequire(import.meta.url)
let started: Promise<typeof Esbuild> | undefined
let running: typeof Esbuild | undefined
let holders = 0

/** V8 would spend two seconds of processor time on optimizing a module that has finished by then. */
const UNOPTIMIZED = `import { setFlagsFromString as set } from 'node:v8'
set('--no-wasm-dynamic-tiering --no-wasm-tier-up')`

/** The WebAssembly build runs on every system, so it is the one that Kairos depends on. */
export async function startPortable(): Promise<typeof Esbuild> {
  const esbuild = require('esbuild-wasm') as typeof Esbuild
  // The library starts the `node` that it finds on the PATH, with this environment. An installed release has none there.
  const { env } = process
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(UNOPTIMIZED)}`
  process.env = { PATH: dirname(process.execPath), NODE_OPTIONS }
  const starting = (async () => esbuild.transform(''))()
  process.env = env
  await starting
  return esbuild
}

/** A checkout also has the native build. In the same version it writes the same bytes, and starts far sooner. */
async function startNative(): Promise<typeof Esbuild> {
  const esbuild = require('esbuild') as typeof Esbuild
  if (esbuild.version !== require('esbuild-wasm/package.json').version) throw new Error('the versions differ')
  await esbuild.transform('')
  return esbuild
}

/**
 * Keeps esbuild's process between builds. It must end afterwards, because a command may wait for a job that needs the memory.
 *
 * @returns the function that lets it end
 */
export function holdEsbuild(): () => void {
  holders += 1
  return () => {
    if (--holders > 0) return
    running?.stop().catch(() => undefined)
    started = running = undefined
  }
}

/** The caller must hold esbuild. */
export async function build(options: Esbuild.BuildOptions): Promise<Esbuild.BuildResult> {
  running = await (started ??= startNative().catch(startPortable))
  return running.build(options)
}
