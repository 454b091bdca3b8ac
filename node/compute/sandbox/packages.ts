// Bundles the npm packages of a script. The script's own files stay as they are, so stack traces name their lines.
import { createRequire } from 'node:module'
import { dirname, join, posix, relative, resolve, sep } from 'node:path'
import type { build as esbuild, BuildFailure, BuildOptions, Plugin } from 'esbuild'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { programFiles } from '../../base/host/optional-packages.ts'
import type { Script } from './script.ts'

/** One file's import of a package. `place` is the file and line for messages. */
export interface PackageImport {
  from: string
  specifier: string
  place: string
}

const refuse = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

const OPTIONS = {
  bundle: true,
  splitting: true,
  write: false,
  format: 'esm',
  platform: 'browser',
  target: 'es2023',
  conditions: ['workerd', 'worker', 'module'],
  define: { 'process.env.NODE_ENV': '"production"', global: 'globalThis' },
  logLevel: 'silent',
} satisfies BuildOptions

function loadEsbuild(path: string, { place, specifier }: PackageImport): { build: typeof esbuild } {
  for (const from of [resolve(path), ...programFiles()]) {
    try {
      return createRequire(from)('esbuild')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    }
  }
  throw refuse(
    `${place}: cannot import "${specifier}", because esbuild is needed to bundle packages`,
    'run `npm install --save-dev esbuild` in the project of the script',
  )
}

const quotedPattern = (specifier: string): string => `['"]${specifier.replace(/[^\w]/g, '\\$&')}['"]`

/**
 * Writes a module that exports what a file imports from a package. Naming the exports lets esbuild drop unused code, finds
 * those of CommonJS, and tolerates a type that is imported like a value.
 */
function entryOf(source: string, specifier: string): string {
  const statements = new RegExp(`\\b(?:import|export)\\b([\\w$\\s,{}*]*?)\\bfrom\\s*${quotedPattern(specifier)}`, 'g')
  const clauses = Array.from(source.matchAll(statements), ([, all]) => all!.split(/\b(?:import|export)\b/).at(-1)!)
  const names = clauses.flatMap((clause) => [
    ...(/^\s*[\w$]/.test(clause) ? ['default'] : []),
    ...Array.from(clause.matchAll(/[{,]\s*([\w$]+)/g), ([, name]) => name!),
  ])
  const from = JSON.stringify(specifier)
  const isWhole = clauses.length === 0 || clauses.some((clause) => clause.includes('*'))
  return [
    `import * as all from ${from}`,
    ...(isWhole ? [`export * from ${from}`] : []),
    ...[...new Set(names)].map((name) => `const _${name} = all.${name}; export { _${name} as ${name} }`),
  ].join('\n')
}

function entries(root: string, { files }: Script, imports: readonly PackageImport[]): Plugin {
  return {
    name: 'entries',
    setup(build) {
      build.onResolve({ filter: /^entry:/ }, ({ path }) => ({ path: path.slice(6), namespace: 'entry' }))
      build.onLoad({ filter: /./, namespace: 'entry' }, ({ path }) => {
        const { from, specifier } = imports[Number(path)]!
        return { contents: entryOf(files[from]!, specifier), resolveDir: dirname(join(root, from)) }
      })
    },
  }
}

function explain({ errors: [first], message }: BuildFailure, imports: readonly PackageImport[]): CodedError {
  const { file = '', line = 1 } = first?.location ?? {}
  const own = file.startsWith('entry:') ? imports[Number(file.slice(6))] : undefined
  if (own === undefined)
    return refuse(`${file}:${line}: ${first?.text ?? message}`, 'use a package that runs without the modules of Node')
  const name = /^(@[^/]+\/)?[^/]+/.exec(own.specifier)?.[0]
  return refuse(
    `${own.place}: cannot import "${own.specifier}"`,
    `run \`npm install ${name}\` in the project of the script`,
  )
}

/** Adds the packages to the script as files, and points its imports at them. @throws {CodedError} E_INVALID_INPUT */
export async function addPackages(path: string, script: Script, imports: readonly PackageImport[]): Promise<void> {
  const { files } = script
  const root = resolve(dirname(path))
  const outdir = join(root, 'node_modules')
  const nameOf = (at: number): string => `${imports[at]!.specifier.replace(/[^\w@-]+/g, '-')}-${at}`
  const entryPoints = imports.map((_, at) => ({ in: `entry:${at}`, out: nameOf(at) }))
  const { outputFiles } = await loadEsbuild(path, imports[0]!)
    .build({ ...OPTIONS, absWorkingDir: root, outdir, entryPoints, plugins: [entries(root, script, imports)] })
    .catch((error: BuildFailure) => Promise.reject(error.errors === undefined ? error : explain(error, imports)))
  // A file above the main one can reach only what lies at least as high.
  const height = Math.max(...Object.keys(files).map((name) => name.split('/').lastIndexOf('..') + 1))
  const folder = `${'../'.repeat(height)}node_modules`
  const absolute = (name: string): string => posix.join('/_'.repeat(height + 1), name)
  for (const { path: file, text } of outputFiles)
    files[`${folder}/${relative(outdir, file).replaceAll(sep, '/')}`] = text
  for (const [at, { from, specifier }] of imports.entries()) {
    const target = `./${posix.relative(absolute(posix.dirname(from)), absolute(`${folder}/${nameOf(at)}.js`))}`
    const use = new RegExp(`(\\b(?:from|import)\\s*\\(?\\s*)${quotedPattern(specifier)}`, 'g')
    files[from] = files[from]!.replace(use, (_, before: string) => `${before}'${target}'`)
  }
}
