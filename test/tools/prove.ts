// npm run prove [-- NAME... --large --seeds N]: see docs/internals/proofs.md.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { messageOf } from '../../protocols/shared/errors.ts'
import { checkArithmetic, checksOf } from '../proofs/check.ts'
import { ARITHMETIC, MODELS } from '../proofs/models.ts'

const NAMES = [...Object.keys(MODELS), 'quorums']
const USAGE = `usage: npm run prove -- [${NAMES.join('|')}]... [--large] [--seeds N]`

function refuse(message: string): never {
  console.error(message)
  process.exit(2)
}

function parse() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: { large: { type: 'boolean' }, seeds: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
    })
  } catch (error) {
    return refuse(`${messageOf(error)}\n${USAGE}`)
  }
}

const { values, positionals } = parse()
if (values.help) {
  console.log(USAGE)
  process.exit(0)
}
const unknown = positionals.find((name) => !NAMES.includes(name))
if (unknown !== undefined) refuse(`there is no model named ${unknown}\n${USAGE}`)
if (!/^[1-9]\d*$/.test(values.seeds ?? '1')) refuse(`--seeds needs a whole number above 0\n${USAGE}`)
const names = positionals.length > 0 ? positionals : NAMES
const tools = new Set(names.flatMap((name) => (name === 'quorums' ? ['z3'] : ['spin', 'gcc'])))
const missing = [...tools].filter((tool) => spawnSync(tool, [tool === 'spin' ? '-V' : '--version']).error).join(' ')
if (missing !== '')
  refuse(`these programs are not on the PATH: ${missing}\nOn Debian or Ubuntu, run: sudo apt-get install ${missing}`)

const directory = mkdtempSync(join(tmpdir(), 'kairos-prove-'))
const options = { directory, isLarge: values.large === true, seeds: values.seeds ? Number(values.seeds) : undefined }
const started = names.map((name) => ({
  name,
  results: Promise.allSettled(
    name === 'quorums' ? [checkArithmetic(ARITHMETIC)] : checksOf(name, MODELS[name]!, options),
  ),
}))
for (const { name, results } of started) {
  console.log(name)
  for (const result of await results) {
    if (result.status === 'fulfilled') for (const line of result.value) console.log(`  ${line}`)
    else {
      console.log(`  FAILED: ${messageOf(result.reason)}`)
      process.exitCode = 1
    }
  }
}
rmSync(directory, { recursive: true, force: true })
