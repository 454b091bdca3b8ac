/** Bundles the program into the script that simulated processes run. */
import { hash } from 'node:crypto'
import { renameSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { folder, isFresh, root } from '../../../node/fresh-bundle.js'

type Change = readonly [file: string, from: string | RegExp, to: string]

/** The program with a planted fault. A change applies to the file whose path ends in `file`. */
export interface Variant {
  name: string
  changes: readonly Change[]
}

const TOOLS = ['node_modules/.package-lock.json', 'bootstrap/build/bundle.js', 'bootstrap/build/bundle-script.js']

/** All that differs from the released script. */
const ADAPTATIONS: Change[] = [
  // What follows the imports becomes a function, so that one copy of the modules can run one command after another.
  ['/node/main.ts', /\n\n([^]*)/, '\nglobalThis.runMain = async () => {\n$1}'],
  // Folders do their cryptography in the main thread, as they do wherever a worker cannot start.
  ['/node/extras/files/folders/format/cipher-thread.ts', 'let cannotStart = false', 'let cannotStart = true'],
  // A tester that defines these functions can make a node lie, as world/features/liars.ts does.
  [
    '/protocols/sync/serve.ts',
    'this.#init = init',
    'this.#init = { ...init, chain: globalThis.falsifyChain?.(process.env.HOME, init.chain) ?? init.chain }',
  ],
  [
    '/consensus/bft/height.ts',
    'transport.publish(height, effect.bytes)',
    'globalThis.withholdsVote?.(process.env.HOME, effect.bytes) || $&',
  ],
  // The liar of world/features/clocks.ts calls its own clock perfect, and votes the opposite of what it hears.
  [
    '/node/sensing/clocks/meter.ts',
    'get value(): number {',
    '$& if (globalThis.liesAboutClocks?.(process.env.HOME)) return 203;',
  ],
  [
    '/node/sensing/clocks/voucher.ts',
    'return this.#board.vouch(state.operators, reportersAfter(state))',
    '$&?.map((value) => (globalThis.liesAboutClocks?.(process.env.HOME) ? 203 - value : value))',
  ],
  // With these, wire.ts sees what a node receives, and asks other nodes over that node's connections.
  [
    '/node/mesh/network/patches/yamux.ts',
    'const stream = newStream(...args)',
    '$&; globalThis.watchStream?.(process.env.HOME, stream)',
  ],
  [
    '/node/mesh/network/assemble.ts',
    'reusePeerIds(libp2p)',
    '$&; globalThis.watchNetwork?.(process.env.HOME, libp2p, init)',
  ],
]

/**
 * Bundles the program unless that is done. Call it before `boot`. Two processes may call it at once.
 *
 * @returns the path of the script
 * @throws if a change does not apply
 */
export async function buildProgram(variant?: Variant): Promise<string> {
  const changes = [...(variant?.changes ?? []), ...ADAPTATIONS]
  const name = `simulated-${hash('sha256', [root, ...changes.flat()].join('\0')).slice(0, 12)}`
  const [script, madeOf] = [`${folder}-${name}/script.js`, `${folder}-${name}/made-of.json`]
  if (isFresh(madeOf)) return script

  const times = Object.fromEntries(TOOLS.map((file) => [file, statSync(join(root, file)).mtimeMs]))
  const unapplied = new Set(changes)
  const rewrite = (source: string, path: string): string => {
    times[relative(root, path)] = statSync(path).mtimeMs
    return changes.reduce((text, change) => {
      const [file, from, to] = change
      const changed = path.endsWith(file) ? text.replace(from, to) : text
      if (changed !== text) unapplied.delete(change)
      return changed
    }, source)
  }
  const { bundleVariant } = await import('../../../bootstrap/build/bundle.js')
  await bundleVariant(join(root, 'node/main.ts'), { name, rewrite })
  for (const [file, from] of unapplied) throw new Error(`${variant?.name ?? 'the simulator'}: ${file} has no ${from}`)
  writeFileSync(`${madeOf}.${process.pid}`, JSON.stringify(times))
  renameSync(`${madeOf}.${process.pid}`, madeOf)
  return script
}
