import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { appendFileSync, globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ROOT } from '../helpers/kairos.ts'
import config from '../tools/dependency-cruiser.cjs'
import { inFull } from '../helpers/in-full.ts'

const GROUPS = ['base', 'mesh', 'files', 'state', 'sensing', 'records', 'compute', 'ops', 'app']

/** For each rule, a file and the imports that it must not have. A name without a slash is a package. */
const PLANTED = {
  ...Object.fromEntries(
    GROUPS.map((group, at) => [
      `${group}-imports-no-later-group`,
      [`node/${group}/low/a.ts`, `node/${GROUPS[at + 1] ?? 'later'}/high/index.ts`],
    ]),
  ),
  'only-the-program-imports-extras': ['node/sensing/signals/a.ts', 'node/extras/state/kv/index.ts'],
  'every-folder-is-in-a-group': ['node/main.ts', 'node/stray/a.ts', 'node/mesh/loose.ts'],
  'no-feature-imports-the-program': ['node/extras/app/rpc/a.ts', 'node/features.ts', 'node/app/start/index.ts'],
  'no-circle-joins-two-folders': ['node/mesh/left/index.ts', 'node/mesh/right/index.ts'],
  'no-cycles': ['node/mesh/right/index.ts', 'node/mesh/left/index.ts'],
  'features-meet-at-their-index': ['node/files/pins/a.ts', 'node/mesh/cell/inner.ts'],
  'features-import-one-way': [
    'node/files/content/a.ts',
    'node/files/pins/index.ts',
    'node/extras/files/folders/index.ts',
  ],
  'protocols-look-down': ['protocols/a/a.ts', 'node/x.ts', 'bootstrap/x.ts', 'wasm/x.ts', 'test/x.ts'],
  'protocols-are-independent': ['protocols/a/b.ts', 'protocols/b/x.ts'],
  'consensus-through-ports': ['consensus/raft/a.ts', 'node/x.ts', 'bootstrap/x.ts', 'protocols/b/x.ts', 'test/x.ts'],
  'wasm-is-a-leaf': ['wasm/a.ts', 'node/x.ts', 'bootstrap/x.ts', 'protocols/b/x.ts', 'consensus/x.ts', 'test/x.ts'],
  'node-is-below-bootstrap': ['node/a.ts', 'bootstrap/x.ts', 'test/x.ts'],
  'no-tests-in-the-product': ['bootstrap/a.ts', 'test/x.ts'],
  'no-tools-in-the-product': ['node/b.ts', 'tool'],
  'all-resolve': ['node/c.ts', 'missing'],
}
const ALLOWED = ['consensus/raft/good.ts', 'protocols/shared/x.ts', 'wasm/x.ts']

inFull.describe('the import rules', () => {
  let modules
  const brokenBy = (file: string) =>
    modules.find(({ source }) => source === file).dependencies.map(({ rules = [] }) => rules.map(({ name }) => name))

  before(() => {
    const cwd = mkdtempSync(join(tmpdir(), 'k-imports-'))
    const append = (path: string, text: string) => {
      mkdirSync(dirname(join(cwd, path)), { recursive: true })
      appendFileSync(join(cwd, path), text)
    }
    append('tsconfig.json', '{}')
    append('package.json', '{ "devDependencies": { "tool": "1" } }')
    append('node_modules/tool/index.js', '')
    for (const [file, ...imports] of [...Object.values(PLANTED), ALLOWED])
      for (const target of imports) {
        if (target.includes('/')) append(target, '')
        append(file, `import '${target.includes('/') ? `./${relative(dirname(file), target)}` : target}'\n`)
      }
    const words = [
      '--config',
      join(ROOT, 'test/tools/dependency-cruiser.cjs'),
      '-T',
      'json',
      'node',
      'protocols',
      'consensus',
      'wasm',
      'bootstrap',
    ]
    const { stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'node_modules/.bin/depcruise'), ...words], {
      cwd,
    })
    rmSync(cwd, { recursive: true })
    assert.notEqual(stdout.length, 0, String(stderr))
    ;({ modules } = JSON.parse(String(stdout)))
  })

  for (const name of new Set(config.forbidden.map((rule) => rule.name))) {
    it(`refuse what ${name} forbids`, () => {
      const [file, ...imports] = PLANTED[name] ?? assert.fail('plant a violation of this rule')
      assert.deepEqual(
        brokenBy(file).map((rules) => rules.includes(name)),
        imports.map(() => true),
      )
    })
  }

  it('find each feature in the folder of its name', async () => {
    for (const file of globSync('node/{,extras/}*/*/feature.ts', { cwd: ROOT }).filter(
      (file) => !file.includes('base'),
    )) {
      const names = Object.values(await import(pathToFileURL(join(ROOT, file)).href)).map((feature) => feature.name)
      assert.ok(names.includes(basename(dirname(file))), file)
    }
  })

  it('let consensus import the shared protocol code and the engines', () => {
    assert.deepEqual(brokenBy(ALLOWED[0]), [[], []])
  })
})
