import { readFileSync, statSync } from 'node:fs'
import { isBuiltin, stripTypeScriptTypes } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { EvalFlags, JSException } from 'quickjs-wasi'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createEngine, describeException } from './engine.ts'
import { addPackages, type PackageImport } from './packages.ts'
import { encodeScript, isRelative, MAX_SCRIPT_BYTES, resolveImport, type Script } from './script.ts'
import { needsWeb, WEB_MARK } from './web.ts'

const refuse = (message: string, hint = 'correct the script'): CodedError =>
  new CodedError('E_INVALID_INPUT', message, { hint })

const tooLarge = (path: string): CodedError =>
  refuse(`${path}: a script and its imports may have at most 4 MiB`, 'pass data as an input instead')

const JSX_HINT =
  'a script cannot contain JSX; translate it first, and use the result: ' +
  '`npx esbuild MAIN --bundle --packages=external --format=esm --jsx=automatic --outfile=app.js`'

const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true

function withoutTypes(path: string, source: string): string {
  // Node warns once that the function is experimental, which is of no use to the script's author.
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return stripTypeScriptTypes(source)
  } catch (error) {
    const { message, stack = '', code } = error as NodeJS.ErrnoException
    const hint = code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX' ? 'use only syntax that can be erased' : undefined
    throw refuse(`${path}:${/^.*:(\d+)\n/.exec(stack)?.[1] ?? 1}: SyntaxError: ${message}`, hint)
  } finally {
    process.emitWarning = emitWarning
  }
}

function readModule(path: string): string {
  if (!isFile(path)) throw refuse(`${path} is not a file`, 'check the path')
  if (statSync(path).size > MAX_SCRIPT_BYTES) throw tooLarge(path)
  const source = readFileSync(path, 'utf8').replace(/^\uFEFF/, '')
  if (path.endsWith('.json')) return `export default JSON.parse(${JSON.stringify(source)})`
  return /\.m?ts$/.test(path) ? withoutTypes(path, source) : source
}

function placeOf(path: string, source: string, specifier: string): string {
  const line = source
    .split('\n')
    .findIndex((text) => [`'`, `"`].some((quote) => text.includes(quote + specifier + quote)))
  return `${path}:${Math.max(line, 0) + 1}`
}

const isPackage = (specifier: string): boolean => /^[\w@#][^:]*$/.test(specifier) && !isBuiltin(specifier)

function badImport(place: string, specifier: string): CodedError {
  return isRelative(specifier)
    ? refuse(`${place}: the file "${specifier}" does not exist`)
    : refuse(
        `${place}: cannot import "${specifier}"`,
        'import only relative files and npm packages; scripts have no modules of Node',
      )
}

/**
 * Reads a script and the files that it imports, removes their types, and bundles its packages. Nothing is executed.
 * A syntax error or a bad import throws E_INVALID_INPUT with the file and line.
 *
 * @param onFile - hears the name of each of the script's own files before it is read
 */
export async function packScript(path: string, onFile?: (name: string) => void): Promise<Script> {
  const pathOf = (name: string): string => join(dirname(path), name)
  onFile?.(basename(path))
  const script: Script = { main: basename(path), files: { [basename(path)]: readModule(path) } }
  const { files } = script
  const packages = new Map<string, PackageImport>()
  let refusal: unknown
  function normalize(from: string, specifier: string): string {
    try {
      const name = resolveImport(from, specifier, (candidate) => isFile(pathOf(candidate)))
      if (name === undefined) {
        const place = placeOf(pathOf(from), files[from]!, specifier)
        if (
          isRelative(specifier) &&
          ['.tsx', '.jsx'].some((end) => isFile(pathOf(join(dirname(from), specifier + end))))
        )
          throw refuse(`${place}: cannot import "${specifier}"`, JSX_HINT)
        if (!isPackage(specifier)) throw badImport(place, specifier)
        packages.set(`${from} ${specifier}`, { from, specifier, place })
        return '<package>'
      }
      onFile?.(name)
      files[name] ??= readModule(pathOf(name))
      return name
    } catch (error) {
      throw (refusal ??= error)
    }
  }
  // The engine's own parser finds the imports, so that it cannot disagree with the packer later.
  using vm = await createEngine({
    moduleLoader: { normalize, load: (name) => files[name] ?? '' },
    memoryBytes: 2 ** 28,
  })
  try {
    vm.evalCode(files[script.main]!, script.main, EvalFlags.TYPE_MODULE | EvalFlags.COMPILE_ONLY)
  } catch (error) {
    if (refusal !== undefined) throw refusal
    if (!(error instanceof JSException)) throw refuse(`${path} is nested too deeply to be parsed`)
    const text = describeException(error)
    const hint = /^[^:]*\.[jt]sx:/.test(text) ? JSX_HINT : undefined
    throw refuse(dirname(path) === '.' ? text : `${dirname(path)}/${text}`, hint)
  }
  if (packages.size > 0) await addPackages(path, script, [...packages.values()])
  if (packages.size > 0 || needsWeb(script)) files[WEB_MARK] = ''
  if (encodeScript(script).byteLength > MAX_SCRIPT_BYTES) throw tooLarge(path)
  return script
}
