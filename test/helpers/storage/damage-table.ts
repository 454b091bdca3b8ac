import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Operators } from '../chain/operators.ts'
import { eventually } from '../processes.ts'

export const DATABASES = [
  'db',
  'cell/log',
  'cell/state',
  'cell/blocks',
  'mesh/chain',
  'mesh/wal',
  'memory',
  'blocks/index',
]
const IN_A_DATABASE = ['*.log', '*.ldb', 'MANIFEST-*', 'CURRENT', '(SYNCED|FILES|LOG|LOCK)']

/** Each kind of file in the directory of a stopped node. */
export const KINDS = [
  ...DATABASES.flatMap((database) => IN_A_DATABASE.map((file) => `${database}/${file}`)),
  'blocks/packs/*.pack',
  'node.key',
  'genesis',
  'certificate',
  'config.yaml',
]

export const HARMS = {
  cut: async (file: string) => truncate(file, (await stat(file)).size >> 1),
  zeroed: async (file: string) => writeFile(file, Buffer.alloc((await stat(file)).size)),
  deleted: (file: string) => rm(file, { recursive: true }),
}
export type Harm = keyof typeof HARMS

/** The store that `kairos recover` sets aside, by the code of the error. */
const SET_ASIDE = {
  E_CELL_LOG_CORRUPT: 'cell',
  E_CELL_STATE_CORRUPT: 'cell',
  E_CELL_BLOCK_CORRUPT: 'cell',
  E_CELL_BLOCK_MISSING: 'cell',
  E_MESH_STORE_DAMAGED: 'mesh/chain',
  E_MESH_WAL_DAMAGED: 'mesh/wal',
  E_MESH_WAL_AHEAD: 'mesh',
  E_JOURNAL_DAMAGED: 'memory',
}

const ENV = { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_API_PORT: '0' }
const MAX_REMEDIES = 3

/** A cell in which one node is damaged again and again. It must be whole after each time. */
export class DamagedCell {
  readonly #mesh: Operators
  readonly #victim: string
  readonly #isAlone: boolean
  /** The text of each pin, by CID. */
  readonly #pins = new Map<string, string>()
  #cases = 0

  private constructor(mesh: Operators, victim: string, isAlone: boolean) {
    this.#mesh = mesh
    this.#victim = victim
    this.#isAlone = isAlone
  }

  /** @param names - the first founds the cell and is its only validator */
  static async open(names: string[], victim: string): Promise<DamagedCell> {
    const mesh = await Operators.open()
    const cell = new DamagedCell(mesh, victim, names.length === 1)
    try {
      await mesh.found(names.slice(0, 1), 400)
      await mesh.run(names[0]!, ENV)
      for (const name of names.slice(1)) await mesh.join(name, names[0]!, 'full')
      for (const name of names.slice(1)) await mesh.run(name, ENV)
      await cell.#untilVoters(names.length)
      await cell.#pin(randomBytes(100_000).toString('hex'))
      await cell.#did('cell', 'snapshot')
      await mesh.end(victim)
      await mesh.run(victim, ENV)
      return cell
    } catch (error) {
      await mesh.close()
      throw error
    }
  }

  close(): Promise<void> {
    return this.#mesh.close()
  }

  /** Damages the newest file of a kind, follows every remedy, and checks the node. @returns the codes of its refusals */
  async survive(kind: string, harm: Harm): Promise<string[]> {
    this.#cases += 1
    // A second start has moved the first writes of every database into a table.
    if (kind.endsWith('.ldb') && (await this.#filesOf(kind)).length === 0) {
      await this.#mesh.end(this.#victim)
      await this.#mesh.run(this.#victim, ENV)
    }
    const last = await this.#pin(`the last write before accident ${this.#cases}`)
    await rm(this.#backup, { force: true })
    await this.#did('backup', '-o', this.#backup)
    await this.#mesh.end(this.#victim)
    const config = await readFile(this.#path('config.yaml'))
    const files = await this.#filesOf(kind)
    expect(files, kind).not.to.deep.equal([])
    for (const file of kind.includes('|') ? files : files.slice(-1)) await HARMS[harm](file)
    const refusals = await this.#start(harm)
    if (this.#isAlone && kind === 'mesh/chain') await this.#followStatus(harm)
    if (!this.#isAlone && kind.startsWith('mesh/chain')) await this.#followIfAhead(harm)
    await writeFile(this.#path('config.yaml'), config)
    await this.#checkWhole(kind, last)
    return refusals
  }

  get #backup(): string {
    return this.#mesh.stage.path('backup')
  }

  #path(name = ''): string {
    return this.#mesh.stage.path(this.#victim, name)
  }

  #did(...args: string[]): Promise<string> {
    return this.#mesh.stage.did(this.#victim, args)
  }

  async #pin(input: string): Promise<string> {
    const args = ['add', '-Q', '-', '--pin', '--wait']
    const cid = (await this.#mesh.stage.did(this.#victim, args, { input })).trim()
    this.#pins.set(cid, input)
    return cid
  }

  async #filesOf(kind: string): Promise<string[]> {
    const pattern = new RegExp(`^${kind.replaceAll('.', '\\.').replaceAll('*', '[^/]*')}$`)
    const names = await readdir(this.#path(), { recursive: true })
    return names
      .filter((name) => pattern.test(name))
      .map((name) => join(this.#path(), name))
      .sort()
  }

  async #start(harm: Harm): Promise<string[]> {
    const refusals: string[] = []
    for (;;) {
      const error = await this.#mesh.run(this.#victim, ENV).catch((refused: unknown) => refused)
      if (error === undefined) return refusals
      if (!(error instanceof CodedError) || refusals.push(error.code) > MAX_REMEDIES) throw error
      await this.#follow(error, harm)
    }
  }

  /**
   * Without its whole store of epochs a node looks like one that was away. It runs, and waits for other nodes. If its cell
   * was once recovered, it recovers the chain by itself.
   */
  async #followStatus(harm: Harm): Promise<void> {
    const hint = await eventually('the status names a remedy, or the chain goes on', async () => {
      const chain = await this.#mesh.chain(this.#victim)
      if ((chain?.height ?? 0) > 0) return true
      return chain?.problem?.code === 'E_MESH_WAL_AHEAD' && chain.problem.hint
    })
    if (hint === true) return
    await this.#mesh.end(this.#victim)
    await this.#follow(new CodedError('E_MESH_WAL_AHEAD', 'the chain stands still', { hint }), harm)
    await this.#start(harm)
  }

  /** The only validator can lose an epoch that it had not passed on yet. It then waits, and its status names the remedy. */
  async #followIfAhead(harm: Harm): Promise<void> {
    const others = ['one', 'two', 'three'].filter((name) => name !== this.#victim)
    const { problem } = await eventually('the node has the epochs of the others', async () => {
      const own = await this.#mesh.chain(this.#victim)
      if (own?.problem === null) return own
      const theirs = await Promise.all(others.map((name) => this.#mesh.chain(name)))
      return theirs.every((chain) => chain!.height <= (own?.height ?? -1)) && own
    })
    if (problem?.code !== 'E_MESH_WAL_AHEAD') return
    await this.#mesh.end(this.#victim)
    await this.#follow(new CodedError(problem.code, problem.message, { hint: problem.hint }), harm)
    await this.#start(harm)
  }

  /**
   * Does what the hint says, as an operator who knows whether the node is alone. It sets a store aside by itself, because
   * `kairos recover` would wait for the other nodes each time.
   */
  async #follow(error: CodedError, harm: Harm): Promise<unknown> {
    const { hint = '' } = error
    const moved = [...hint.matchAll(/(?:move|sets) (\S+) (?:away|aside)/g)].map(([, name]) => name!)
    if (hint.includes('`kairos recover`')) {
      const isLost = this.#isAlone && error.code === 'E_MESH_STORE_DAMAGED'
      moved.push(isLost ? 'mesh' : (SET_ASIDE[error.code] ?? error.details?.subject))
    }
    const setting = /kairos config set (\S+) ([\w-]+)/.exec(hint)
    if (setting !== null) {
      // The last line of a cut file can be wrong too, and then no key can be set.
      const { stderr } = await this.#mesh.stage.kairos(this.#victim, ['config', 'set', setting[1]!, setting[2]!])
      return stderr.includes('E_CONFIG_INVALID') && this.#moveAway('config.yaml')
    }
    if (hint.includes('--key-only')) return this.#did('restore', this.#backup, '--key-only')
    if (this.#isAlone && error.code === 'E_CELL_LOG_CORRUPT') return this.#did('cell', 'recover', '--yes')
    if (this.#isAlone && /`kairos (restore|recover --backup) FILE`/.test(hint) && harm !== 'deleted')
      return this.#did('restore', this.#backup, '--yes')
    // A file that is cut within a key is refused like a typing mistake, and the manual gives this remedy for both.
    const name = error.code === 'E_CONFIG_INVALID' ? 'config.yaml' : moved.at(this.#isAlone ? -1 : 0)
    if (name === undefined) throw new Error(`no remedy that can be followed: ${hint}`, { cause: error })
    return this.#moveAway(name)
  }

  #moveAway(name: string): Promise<void> {
    return rename(
      name.startsWith('/') ? name : this.#path(name),
      this.#mesh.stage.path(`away-${randomBytes(4).toString('hex')}`),
    )
  }

  async #checkWhole(kind: string, last: string): Promise<void> {
    const { stage } = this.#mesh
    await this.#untilVoters(this.#isAlone ? 1 : 3)
    const listed = await this.#did('pin', 'ls', '--features', '--all', '-q')
    for (const cid of this.#pins.keys()) expect(listed, 'the pinset').to.contain(cid)
    await this.#did('repo', 'gc')
    // Nothing reads a large block before somebody asks for it.
    if (kind.endsWith('.pack')) await stage.kairos(this.#victim, ['repo', 'verify'])
    // The pins of a lost block are found in the background, and count as held until then.
    await eventually('the node holds every pin', async () => {
      if (this.#isAlone && kind.startsWith('blocks/')) await this.#addLostAgain()
      const { pins } = await stage.json<{ pins: Record<string, number> }>(this.#victim, ['repo', 'stat'])
      return pins['pinned']! >= this.#pins.size && pins['failed'] === 0 && pins['pinning'] === 0
    })
    await this.#did('repo', 'verify')
    for (const cid of [this.#pins.keys().next().value!, last])
      expect(await this.#did('cat', cid)).to.equal(this.#pins.get(cid))
    await this.#mesh.reach((await this.#mesh.chain(this.#victim))!.height + 1, [this.#victim])
  }

  /** A lone node has nobody to fetch lost blocks from. Their pins must say so, and adding the content again heals them. */
  async #addLostAgain(): Promise<void> {
    for (const [cid, input] of this.#pins) {
      const { stdout } = await this.#mesh.stage.kairos(this.#victim, ['pin', 'status', cid, '--json'])
      if (JSON.parse(stdout).pinned === 1) continue
      await this.#mesh.stage.did(this.#victim, ['add', '--no-pin', '-Q', '-'], { input })
      await this.#did('pin', 'recover', cid)
    }
  }

  async #untilVoters(count: number): Promise<void> {
    await eventually(`the cell has ${count} voters`, async () => {
      const { code, stdout } = await this.#mesh.stage.kairos(this.#victim, ['members', '--json'])
      return code === 0 && stdout.match(/"status": "voter"/g)?.length === count
    })
  }
}
