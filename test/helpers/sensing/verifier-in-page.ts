import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { createContext, runInContext } from 'node:vm'
import { build } from 'esbuild'
import { withDirectImports } from '../../../bootstrap/build/direct-imports.js'
import type * as Verifier from '../../../node/app/library/verify.ts'

/** Returns `kairos-mesh/verify` as it is packaged, bundled for browsers and loaded without Node's globals. */
export async function verifierInPage(): Promise<typeof Verifier> {
  const load = async ({ path }: { path: string }) =>
    ({ loader: 'ts', contents: withDirectImports(await readFile(path, 'utf8'), path) }) as const
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL('../../../node/app/library/verify.ts', import.meta.url))],
    bundle: true,
    format: 'iife',
    globalName: 'verifier',
    platform: 'browser',
    write: false,
    logLevel: 'silent',
    plugins: [{ name: 'direct imports', setup: ({ onLoad }) => onLoad({ filter: /\.ts$/ }, load) }],
  })
  const page = createContext({ TextDecoder, TextEncoder, URL, Uint8Array, ArrayBuffer })
  return runInContext(`${outputFiles[0]!.text}; verifier`, page)
}
