// Turns a script, the files that it imports and its packages into one module.
import { isUtf8 } from 'node:buffer'
import { readFileSync, statSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { basename, dirname, extname, join, resolve } from 'node:path'
import { deflateRawSync } from 'node:zlib'
import type { BuildFailure, BuildOptions, Message, Plugin } from 'esbuild-wasm'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { build, holdEsbuild } from './esbuild.ts'
import { encodeScript, MAX_SCRIPT_BYTES, SOURCE_MAP, type Script } from './script.ts'
import { needsHost, needsWeb, WEB_MARK, withRuntime } from './web.ts'

/** An agent may have 512 KiB when compressed, and its source map must not push it over that limit. */
const MAX_MAPPED_BYTES = 524_288
const FOREIGN = new RegExp(`^(?:[a-z]{2,}:.*|${builtinModules.join('|')})$`)

const refuse = (message: string, hint = 'correct the script'): CodedError =>
  new CodedError('E_INVALID_INPUT', message, { hint })

const tooLarge = (path: string): CodedError =>
  refuse(`${path}: a script and its imports may have at most 4 MiB`, 'pass data as an input instead')

/** A script may try to import a module of another runtime, as long as it can do without it. */
const optionalImports: Plugin = {
  name: 'optional-imports',
  setup: ({ onResolve }) =>
    onResolve({ filter: FOREIGN }, ({ kind, path }) =>
      kind === 'dynamic-import' && !path.startsWith('data:') ? { external: true } : undefined,
    ),
}

const OPTIONS = {
  bundle: true,
  write: false,
  metafile: true,
  format: 'esm',
  platform: 'browser',
  target: 'es2024',
  conditions: ['workerd', 'worker', 'module'],
  define: { 'process.env.NODE_ENV': '"production"', global: 'globalThis' },
  // esbuild renames a class or a function whose name occurs in two files.
  keepNames: true,
  sourcemap: 'external',
  sourcesContent: false,
  outfile: 'packed.js',
  logLevel: 'silent',
  plugins: [optionalImports],
} satisfies BuildOptions

const LOADERS = {
  '.js': 'jsx',
  '.html': 'text',
  '.css': 'text',
  '.md': 'text',
  '.sql': 'text',
  '.svg': 'text',
} as const
const isPackaged = (name: string): boolean => name.includes('node_modules/')

function checkEncoding(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() && !isUtf8(readFileSync(path)))
    throw refuse(`${path} is not UTF-8 text`, 'save it as UTF-8')
}

function explain(path: string, { text, location }: Message): CodedError {
  const place = location === null ? path : `${join(dirname(path), location.file)}:${location.line}`
  // oxlint-disable-next-line kairos/no-english-match -- the text is from esbuild
  const specifier = /^Could not resolve "(.*)"$/.exec(text)?.[1]
  // oxlint-disable-next-line kairos/no-english-match -- the text is from esbuild
  if (text.startsWith('No loader'))
    return refuse(`${place}: ${text}`, 'add `with { type: "text" }` or `with { type: "bytes" }` to the import')
  if (specifier === undefined) return refuse(`${place}: ${text.startsWith('No ') ? '' : 'SyntaxError: '}${text}`)
  if (/^[./]/.test(specifier)) return refuse(`${place}: the file "${specifier}" does not exist`)
  if (/^(~|#|@\/)/.test(specifier))
    return refuse(`${place}: cannot import "${specifier}"`, 'check the name, and `paths` in tsconfig.json')
  const hint = FOREIGN.test(specifier)
    ? 'import only files and npm packages that run without the modules of Node'
    : `run \`npm install ${/^(@[^/]+\/)?[^/]*/.exec(specifier)![0]}\` in the project of the script`
  return refuse(`${place}: cannot import "${specifier}"`, hint)
}

async function bundle(path: string, onFile: (name: string) => void) {
  const [main, end] = [basename(path), extname(path)]
  const loader = { ...LOADERS, ...(!/^\.([cm]?[jt]sx?|json)$/.test(end) && { [end]: 'js' as const }) }
  const options = { ...OPTIONS, absWorkingDir: resolve(dirname(path)), entryPoints: [`./${main}`], loader }
  try {
    const built = await build(options)
    // The script's own package.json may say that no file has side effects, which Node would not believe.
    const isCut = built.warnings.some(({ id, location }) => id === 'ignored-bare-import' && !isPackaged(location!.file))
    return isCut ? await build({ ...options, ignoreAnnotations: true }) : built
  } catch (error) {
    const first = (error as Partial<BuildFailure>).errors?.[0]
    if (first === undefined) throw error
    if (first.location !== null) {
      onFile(first.location.file)
      checkEncoding(join(dirname(path), first.location.file))
    }
    throw explain(path, first)
  }
}

/**
 * Packs a script as the `tsconfig.json` of its project says. Nothing is executed.
 *
 * @param onFile - hears the name of each of the script's own files, relative to the main one
 * @throws {CodedError} E_INVALID_INPUT with the file and line of a syntax error or a bad import
 */
export async function packScript(path: string, onFile: (name: string) => void = () => {}): Promise<Script> {
  const main = basename(path)
  onFile(main)
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isFile()) throw refuse(`${path} is not a file`, 'check the path')
  if (stats.size > MAX_SCRIPT_BYTES) throw tooLarge(path)
  const { outputFiles, metafile } = await bundle(path, onFile).finally(holdEsbuild())
  const inputs = Object.entries(metafile!.inputs).filter(([name]) => !isPackaged(name))
  for (const [name, { with: attributes }] of inputs) {
    onFile(name)
    if (attributes?.['type'] !== 'bytes') checkEncoding(join(dirname(path), name))
  }
  const textOf = (end: string): string => outputFiles!.find((file) => file.path.endsWith(end))!.text
  const script = withRuntime({ main, files: { [main]: textOf('.js') } })
  if (inputs.length < Object.keys(metafile!.inputs).length || needsWeb(script) || needsHost(script))
    script.files[WEB_MARK] = ''
  if (encodeScript(script).length > MAX_SCRIPT_BYTES) throw tooLarge(path)
  const { sources, mappings } = JSON.parse(textOf('.map')) as { sources: string[]; mappings: string }
  const map = JSON.stringify({ sources: sources.map((name) => name.replace(/^.*(?=node_modules\/)/, '')), mappings })
  const mapped = { main, files: { ...script.files, [SOURCE_MAP]: map } }
  const bytes = encodeScript(mapped)
  return bytes.length <= MAX_SCRIPT_BYTES && deflateRawSync(bytes).length <= MAX_MAPPED_BYTES ? mapped : script
}
