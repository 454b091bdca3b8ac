import { createRequire } from 'node:module'
import { delimiter, dirname } from 'node:path'
import type * as Esbuild from 'esbuild-wasm'

const require = createRequire(import.meta.url)
let started: Promise<typeof Esbuild> | undefined

/** The WebAssembly build runs on every system, so it is the one that Kairos depends on. */
export async function startPortable(): Promise<typeof Esbuild> {
  const esbuild = require('esbuild-wasm') as typeof Esbuild
  // The library starts the `node` that it finds on the PATH, and an installed release has none there.
  const { PATH = '' } = process.env
  process.env['PATH'] = dirname(process.execPath) + delimiter + PATH
  const starting = esbuild.transform('')
  process.env['PATH'] = PATH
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

export async function build(options: Esbuild.BuildOptions): Promise<Esbuild.BuildResult> {
  return (await (started ??= startNative().catch(startPortable))).build(options)
}
