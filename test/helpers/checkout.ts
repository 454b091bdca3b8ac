import { execFileSync, spawnSync } from 'node:child_process'
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ROOT } from './kairos.ts'
import { installOnce } from './npm-cache.ts'

const SOURCES = ['node', 'protocols', 'consensus', 'wasm', 'package.json']

function unpack(commit: string, names: string[], folder: string): void {
  const input = execFileSync('git', ['archive', commit, ...names], { cwd: ROOT, maxBuffer: 2 ** 28 })
  execFileSync('tar', ['-x', '-C', folder], { input })
}

/** Sources beside those of today, to run nodes from: `{ bin }` of `RunOptions`. */
export class Checkout {
  readonly #folder: string

  private constructor(folder: string) {
    this.#folder = folder
  }

  get bin(): string {
    return this.path('node/bin.js')
  }

  path(name: string): string {
    return join(this.#folder, name)
  }

  /** A copy of today's, to be changed. */
  static async ofToday(): Promise<Checkout> {
    const checkout = await Checkout.#empty(join(ROOT, 'node_modules'))
    const filter = (path: string): boolean => !path.endsWith(join('wasm', 'target'))
    for (const name of SOURCES) await cp(join(ROOT, name), join(checkout.#folder, name), { recursive: true, filter })
    return checkout
  }

  /**
   * The sources of a commit, with the libraries of its own lock file.
   *
   * @returns undefined where the history does not reach back to the commit
   */
  static async of(commit: string): Promise<Checkout | undefined> {
    if (spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status !== 0) return undefined
    // The first lock file lacks the development tools' binaries for other systems, which only `npm ci` refuses.
    const verb = commit === '6a3f853' ? 'install' : 'ci'
    // The lock files of these commits link to a package in `bootstrap`.
    const installed = await installOnce(`release-${commit}`, [verb, '--omit=dev'], (folder) =>
      unpack(commit, ['package.json', 'package-lock.json', 'bootstrap'], folder),
    )
    const libraries = join(installed, 'node_modules')
    const checkout = await Checkout.#empty(libraries)
    unpack(commit, SOURCES, checkout.#folder)
    // The runner of scripts may read the libraries and these folders, but not the link beside them.
    for (const name of ['node', 'protocols', 'consensus'])
      await symlink(libraries, checkout.path(join(name, 'node_modules')))
    return checkout
  }

  static async #empty(libraries: string): Promise<Checkout> {
    const folder = await mkdtemp(join(tmpdir(), 'kairos-checkout-'))
    await symlink(libraries, join(folder, 'node_modules'))
    return new Checkout(folder)
  }

  async write(path: string, text: string): Promise<void> {
    await mkdir(dirname(join(this.#folder, path)), { recursive: true })
    await writeFile(join(this.#folder, path), text)
  }

  async change(path: string, edit: (text: string) => string): Promise<void> {
    await this.write(path, edit(await readFile(join(this.#folder, path), 'utf8')))
  }

  async remove(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true })
  }
}
