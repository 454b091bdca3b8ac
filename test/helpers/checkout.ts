import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { ROOT } from './kairos.ts'
import { CACHE, installOnce } from './npm-cache.ts'

const SOURCES = ['node', 'protocols', 'consensus', 'wasm', 'package.json']

function unpack(commit: string, folder: string): void {
  const names = [...SOURCES, 'package-lock.json', 'bootstrap']
  const input = execFileSync('git', ['archive', commit, ...names], { cwd: ROOT, maxBuffer: 2 ** 28 })
  execFileSync('tar', ['-x', '-C', folder], { input })
}

/** Runs the release's own bundler, as its `npm install` did. It borrows today's esbuild, which is a development tool. */
async function bundleRelease(folder: string): Promise<void> {
  const bundler = join(folder, 'bootstrap/build/bundle.js')
  const esbuild = join(folder, 'node_modules/esbuild')
  const borrows = !existsSync(esbuild)
  if (borrows) await symlink(join(ROOT, 'node_modules/esbuild'), esbuild, 'junction')
  const script = `await (await import(${JSON.stringify(pathToFileURL(bundler))})).bundle()`
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder })
  if (borrows) await rm(esbuild)
  // The bundler does nothing, and does not say so, if it cannot load esbuild.
  if (!existsSync(join(folder, 'node_modules/.cache/kairos/made-of.json'))) throw new Error(`${bundler} made no bundle`)
}

/** The folder appears only when it is bundled, so several test files may ask for it at once. */
async function installRelease(commit: string, folder: string): Promise<void> {
  const work = await installOnce(`${commit}-${randomUUID()}`, ['ci', '--omit=dev'], (empty) => unpack(commit, empty))
  try {
    await bundleRelease(work)
    await rename(work, folder).catch((error) => existsSync(folder) || Promise.reject(error))
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

/** Sources beside those of today, to run nodes from: `{ bin }` of `RunOptions`. */
export class Checkout {
  readonly #folder: string
  /** All tests share the folder of a release, so none may change or remove it. */
  readonly #isShared: boolean

  private constructor(folder: string, { isShared }: { isShared: boolean }) {
    this.#folder = folder
    this.#isShared = isShared
  }

  get bin(): string {
    return this.path('node/bin.js')
  }

  path(name: string): string {
    return join(this.#folder, name)
  }

  /** A copy of today's, to be changed. */
  static async ofToday(): Promise<Checkout> {
    const folder = await mkdtemp(join(tmpdir(), 'kairos-checkout-'))
    await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
    const filter = (path: string): boolean => !path.endsWith(join('wasm', 'target'))
    for (const name of SOURCES) await cp(join(ROOT, name), join(folder, name), { recursive: true, filter })
    return new Checkout(folder, { isShared: false })
  }

  /**
   * The sources of a commit, with the libraries of its own lock file and its own bundle. They are installed once on a machine.
   *
   * @returns undefined where the history does not reach back to the commit
   */
  static async of(commit: string): Promise<Checkout | undefined> {
    if (spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status !== 0) return undefined
    const folder = join(CACHE, `bundled-${commit}`)
    if (!existsSync(folder)) await installRelease(commit, folder)
    return new Checkout(folder, { isShared: true })
  }

  async write(path: string, text: string): Promise<void> {
    if (this.#isShared) throw new Error(`other tests use ${this.#folder}, so ${path} must stay as it is`)
    await mkdir(dirname(join(this.#folder, path)), { recursive: true })
    await writeFile(join(this.#folder, path), text)
  }

  async change(path: string, edit: (text: string) => string): Promise<void> {
    await this.write(path, edit(await readFile(join(this.#folder, path), 'utf8')))
  }

  /** Removes a copy of today's sources. A release stays for the next test. */
  async remove(): Promise<void> {
    if (!this.#isShared) await rm(this.#folder, { recursive: true, force: true })
  }
}
