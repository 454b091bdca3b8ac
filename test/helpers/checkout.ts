import { spawnSync } from 'node:child_process'
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ROOT } from './kairos.ts'

const SOURCES = ['node', 'protocols', 'consensus', 'wasm', 'package.json']

/** Sources beside those of today, with the same packages, to run nodes from: `{ bin }` of `RunOptions`. */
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
    const checkout = await Checkout.#empty()
    const filter = (path: string): boolean => !path.endsWith(join('wasm', 'target'))
    for (const name of SOURCES) await cp(join(ROOT, name), join(checkout.#folder, name), { recursive: true, filter })
    return checkout
  }

  /** @returns undefined where the history does not reach back to the commit */
  static async of(commit: string): Promise<Checkout | undefined> {
    const { status, stdout } = spawnSync('git', ['archive', commit, ...SOURCES], { cwd: ROOT, maxBuffer: 2 ** 28 })
    if (status !== 0) return undefined
    const checkout = await Checkout.#empty()
    const unpacked = spawnSync('tar', ['-x', '-C', checkout.#folder], { input: stdout })
    if (unpacked.status !== 0) throw new Error(`tar: ${unpacked.stderr.toString()}`)
    // The runner of scripts may read the libraries and these folders, but not the link beside them.
    for (const name of ['node', 'protocols', 'consensus'])
      await symlink(join(ROOT, 'node_modules'), checkout.path(join(name, 'node_modules')))
    return checkout
  }

  static async #empty(): Promise<Checkout> {
    const folder = await mkdtemp(join(tmpdir(), 'kairos-checkout-'))
    await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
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
