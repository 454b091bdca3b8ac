import { readdir, writeFile } from 'node:fs/promises'
import { eventually, type Stage } from '../helpers/processes.ts'
import { pinnedOnlyIfAsked } from '../helpers/content/add-flags.ts'

/**
 * How one verb is tried. It runs twice, for text and with `--json`, each time with a scene of its own. The node `one` runs
 * and leads a cell with the node `two`. A case that harms a node takes its own: `scene.node = await scene.member()`.
 */
export interface Case {
  /** What follows the verb. A function may first prepare what the verb needs. */
  args?: string[] | ((scene: Scene) => string[] | Promise<string[]>)
  /** What the text must hold, on stdout or stderr. */
  says: RegExp
  /** A property of the JSON document, or of one of its rows. `false` where `says` is to match with `--json` too. */
  has: string | false
  /** The exit codes that are right; by default 0. */
  codes?: number[]
  /** The verb runs until it is interrupted, which happens once it has printed something. */
  isEndless?: true
}

/** By verb, such as `pin add`. Each file in `cases/` exports those of one feature as `CASES`. */
export type Cases = Record<string, Case>

export async function loadCases(): Promise<Cases> {
  const folder = new URL('cases/', import.meta.url)
  const modules = await Promise.all((await readdir(folder)).sort().map((name) => import(new URL(name, folder).href)))
  return Object.assign({}, ...modules.map(({ CASES }) => CASES))
}

let made = 0

/** What a case prepares its verb with. */
export class Scene {
  readonly stage: Stage
  /** The node on whose directory the verb runs. */
  node = 'one'
  /** Further variables for the verb. */
  env: NodeJS.ProcessEnv = {}

  constructor(stage: Stage) {
    this.stage = stage
  }

  /** A name that nothing has yet. */
  name(): string {
    return `n${++made}`
  }

  /** The path of a new file; it is written if there is a text. */
  async file(text?: string): Promise<string> {
    const file = this.stage.path(this.name())
    if (text !== undefined) await writeFile(file, text)
    return file
  }

  /** Runs a command that must succeed on `this.node`. */
  async did(...args: string[]): Promise<string> {
    return (await this.stage.did(this.node, args)).trim()
  }

  /** Runs a command that writes a file, until it succeeds. @returns the file */
  async saved(...args: string[]): Promise<string> {
    const file = await this.file()
    await eventually(args.join(' '), async () => (await this.stage.kairos(this.node, [...args, '-o', file])).code === 0)
    return file
  }

  /** @returns the CID of new content, which begins with `content` */
  async content(...flags: string[]): Promise<string> {
    return this.did('add', '-Q', await this.file(`content ${this.name()}`), ...pinnedOnlyIfAsked(flags))
  }

  /** @returns the name of a new node that has founded a mesh of its own, and does not run */
  async founder(): Promise<string> {
    const name = this.name()
    await this.stage.did(name, ['init', '--name', name, '--profile', 'test'])
    return name
  }

  /** @returns the name of a new node that runs in a mesh of its own */
  async lone(): Promise<string> {
    const name = await this.founder()
    await this.stage.run(name)
    await eventually(`${name} is ready`, async () =>
      (await this.stage.kairos(name, ['members', 'ls'])).stdout.includes('voter'),
    )
    return name
  }

  /** @returns the name of a new voter in the cell of `this.node` */
  async member(name = this.name()): Promise<string> {
    const ticket = await this.did('invite', '--role', 'full', '-q')
    await this.stage.did(name, ['join', ticket, '--name', name, '--profile', 'test'])
    await this.stage.run(name)
    const votes = new RegExp(`\\b${name}\\b.* voter +voter`)
    await eventually(`${name} votes`, async () => votes.test((await this.stage.kairos(name, ['members', 'ls'])).stdout))
    return name
  }
}
