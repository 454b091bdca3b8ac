import { spawnSync } from 'node:child_process'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { expect } from 'chai'
import { withDirectImports } from '../../../bootstrap/build/direct-imports.js'
import { root } from '../../../node/fresh-bundle.js'
import { inFull } from '../../helpers/in-full.ts'

const STATIC_IMPORT = /(?:^|; )(?:import|export) (?!type )(?:\{[^}]*\}|\*(?: as \w+)?|\w+) from '([^']+)'/gm
const indexes = globSync('node/{,extras/}*/*/index.ts', { cwd: root })
const source = (file: string) => readFileSync(join(root, file), 'utf8')
const built = (file: string) => withDirectImports(source(file), join(root, file))

/** The files and packages that are loaded with `entry`. It is among them itself only if it is part of a cycle. */
function loadedWith(entry: string, read: (file: string) => string): string[] {
  const importsOf = (file: string) =>
    [...read(file).matchAll(STATIC_IMPORT)].map(([, path]) =>
      path!.startsWith('.') ? relative(root, join(root, dirname(file), path!)) : path!,
    )
  const loaded = new Set(importsOf(entry))
  for (const file of loaded) if (existsSync(join(root, file))) for (const next of importsOf(file)) loaded.add(next)
  return [...loaded]
}

describe('the index of a feature', () => {
  it('only exports names of other files, so that a build can skip it', () => {
    expect(indexes).to.include('node/files/pins/index.ts')
    for (const index of indexes) {
      const rest = source(index).replace(/^\/\/.*|^export (type )?\{(?![^}]* as )[^}]*\} from '\.\/[^']+'/gm, '')
      expect(rest.trim(), index).to.equal('')
    }
  })

  inFull.it('loads neither itself again nor the table of features', () => {
    for (const index of indexes) {
      const loaded = loadedWith(index, source)
      expect(loaded, index).not.to.include(index)
      expect(loaded, index).not.to.include('node/features.ts')
    }
  })

  it('is replaced in a build by the files that define the names', () => {
    const rewritten = (text: string) => withDirectImports(text, join(root, 'node/ops/status/example.ts'))
    expect(rewritten("import { type PinDocument, pinSummary as summary } from '../../files/pins/index.ts'")).to.equal(
      "import { pinSummary as summary } from '../../files/pins/schemas.ts'",
    )
    expect(rewritten("const { checkConfig } = await import('../../sensing/coherence/index.ts')")).to.equal(
      "const { checkConfig } = await import('../../sensing/coherence/check-config.ts')",
    )
  })

  inFull.it('is not loaded by any built file, neither at once nor on first use', () => {
    const anyImport = new RegExp(`${STATIC_IMPORT.source}|import\\('([^']+)'`, 'gm')
    const loadsIndex = (file: string) =>
      [...built(file).matchAll(anyImport)].some(([, now, later]) =>
        indexes.includes(join(dirname(file), now ?? later!)),
      )
    expect(globSync('node/**/*.ts', { cwd: root }).filter(loadsIndex)).to.deep.equal([])
  })

  it('gives `kairos status` only the texts of other features', () => {
    const loaded = loadedWith('node/ops/status/cli-status.ts', built)
    expect(loaded).to.include('node/files/pins/text.ts')
    const ofOthers = loaded.filter((file) => /^node\/(?!(ops\/status|base)\/)/.test(file))
    expect(ofOthers.filter((file) => !/(text|words)\.ts$/.test(file))).to.deep.equal([])
    expect(loaded.filter((name) => /libp2p|helia|classic-level/.test(name))).to.deep.equal([])
  })
})

describe('the library of a whole node', () => {
  inFull.it('loads in a process that has not loaded the features yet', () => {
    const { status, stderr } = spawnSync(process.execPath, [join(root, 'node/index.ts')], { encoding: 'utf8' })
    expect(status, stderr).to.equal(0)
  })
})
