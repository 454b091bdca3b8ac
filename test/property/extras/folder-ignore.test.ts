import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { parseIgnores } from '../../../node/base/storage/ignore.ts'
import { upFrom } from '../../../node/extras/files/folders/sync/tree.ts'
import { rounds } from '../../helpers/seeds.ts'

const SETS = [
  '[a-c]',
  '[!a]',
  '[]a]',
  '[a-]',
  '[c-a]',
  '[\\]]',
  '[a/]',
  '[[:digit:]]',
  '[^[:alpha:]-]',
  '[[:punct:][:space:]]',
  '[[:no:]]',
  '[[:a]',
]
const PIECES = [...Array.from('aab1///***?[]-!#^ \t\\\r'), '**', '/**/', '\\ ', '\u00E9', ...SETS]
const DIRECTORIES = ['a', 'a/a', 'a/a/b', 'ab']
const NAMES = [
  'c',
  '1',
  'aa',
  'a1',
  'ba',
  'a ',
  ' a',
  'a\t',
  ']',
  '[',
  '-',
  '!a',
  '#a',
  '*',
  '\\',
  '^',
  '\u00E9',
  'a\u00E9',
]
const PATHS = [
  ...DIRECTORIES,
  ...NAMES,
  ...DIRECTORIES.flatMap((directory) => NAMES.map((name) => `${directory}/${name}`)),
]

// Versions of git disagree on two stars that directly follow the plain beginning of a name.
const line = fc
  .array(fc.constantFrom(...PIECES), { minLength: 1, maxLength: 4 })
  .map((pieces) => pieces.join(''))
  .filter((text) => !/^[^*?[\\]*[^*?[\\/]\*\*/.test(text))
const rules = fc.array(
  fc.tuple(fc.constantFrom('', '', '!'), line).map((parts) => parts.join('')),
  { minLength: 1, maxLength: 6 },
)

describe('ignore rules beside git check-ignore', () => {
  const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: devNull, GIT_CONFIG_NOSYSTEM: '1' }
  let cwd: string
  before(() => {
    cwd = mkdtempSync(join(tmpdir(), 'k-ignore-'))
    execFileSync('git', ['init', '-q'], { cwd, env })
    for (const directory of DIRECTORIES) mkdirSync(join(cwd, directory))
  })
  after(() => rmSync(cwd, { recursive: true }))

  it('ignore the same names in ASCII', async () => {
    const agrees = (lines: string[]) => {
      writeFileSync(join(cwd, '.gitignore'), lines.join('\n'))
      const git = spawnSync('git', ['check-ignore', '--no-index', '--stdin', '-z'], {
        cwd,
        env,
        input: PATHS.join('\0'),
      })
      assert.equal(String(git.stderr), '')
      const expected = String(git.stdout).split('\0').slice(0, -1)
      const ignores = parseIgnores(lines.join('\n'))
      const ignored = PATHS.filter((path) => upFrom(path).some((above) => ignores(above, DIRECTORIES.includes(above))))
      const isAscii = (path: string) => !path.includes('\u00E9')
      assert.deepEqual(ignored.filter(isAscii), expected.filter(isAscii))
    }
    await fc.assert(fc.property(rules, agrees), { numRuns: rounds(150, 8) })
  })
})
