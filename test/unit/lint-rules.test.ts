import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inFull } from '../helpers/in-full.ts'
import { ROOT } from '../helpers/kairos.ts'

const REFUSED = [
  "problem.message.includes('has only the epochs')",
  "error.hint?.startsWith('did you mean')",
  "peerId.startsWith('raft id ')",
  "/stalled/.test(reason ?? '')",
  '/limited/.exec(messageOf(error))',
  "String(error).toLowerCase().endsWith('expired')",
  'text.match(new RegExp(`cannot listen on ${port}`))',
  'LOCAL.test(text)',
  'message.includes(IMPORTED)',
  "'it was paused by hand' === row.reason",
  "switch (error.message) { case 'no leader': }",
]
const ALLOWED = [
  "import { IMPORTED } from './other.ts'",
  'const LOCAL = /on another machine/',
  '/^E_(KV|STATE)_FULL$/.test(codeOf(error))',
  "state === 'in sync' || reason === 'stolen'",
  "path.endsWith('.json')",
  'message.includes(hint)',
  "message.includes('call stack') // oxlint-disable-line kairos/no-english-match -- the text is from V8",
]

/** @returns the lines that the rule refuses */
function lint(rule: string, lines: string[]): string[] {
  const directory = mkdtempSync(join(tmpdir(), 'kairos-lint-'))
  try {
    mkdirSync(join(directory, 'node'))
    writeFileSync(join(directory, 'node/a.ts'), lines.join('\n;'))
    const args = [
      join(ROOT, 'node_modules/oxlint/bin/oxlint'),
      '-c',
      join(ROOT, 'test/tools/oxlint.json'),
      '-f',
      'unix',
    ]
    const { stdout } = spawnSync(process.execPath, args, { cwd: directory, encoding: 'utf8' })
    return Array.from(
      stdout.matchAll(new RegExp(`a\\.ts:(\\d+):.*${rule}`, 'g')),
      ([, line]) => lines[line - 1],
    ).toSorted()
  } finally {
    rmSync(directory, { recursive: true })
  }
}

describe('the lint rule against matches on English', () => {
  inFull.it('refuses every way to decide by a sentence, and nothing else', () => {
    assert.deepEqual(lint('no-english-match', [...ALLOWED, ...REFUSED]), REFUSED.toSorted())
  })
})

describe('the lint rule for properties', () => {
  inFull.it('refuses a property that its test does not wait for', () => {
    const allowed = [
      "import * as fc from 'fast-check'",
      "it('a', async () => { await fc.assert(property) })",
      "it('b', () => fc.assert(property))",
      "inFull.it('c', function () { return fc.assert(property) })",
    ]
    const refused = [
      "import { assert as check } from 'fast-check'",
      "it('d', () => { fc.assert(property) })",
      "it('e', () => properties.forEach((one) => fc.assert(one)))",
      'const run = (property) => fc.assert(property)',
    ]
    assert.deepEqual(lint('await-property', [...allowed, ...refused]), refused.toSorted())
  })
})
