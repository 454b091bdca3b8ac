// `npm run release`: makes a root of trust, or a signed release of this checkout (docs/extras/updates.md).
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { Command } from 'commander'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the error codes
import '../../node/features.ts'
import { report } from '../../node/base/cli/failure.ts'
import { createIo } from '../../node/base/cli/io.ts'
import { countArgument, durationArgument } from '../../node/base/cli/program.ts'
import { shellWord } from '../../node/base/cli/text.ts'
import { version as ownVersion } from '../../node/base/host/version.ts'
import { PROGRAM_TARGET } from '../../node/extras/ops/update/stage.ts'
import { VERSION } from '../../node/extras/ops/update/versions.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { buildProgram, packProgram } from './program.ts'
import { makeRoot, openKeys, signRelease } from './sign.ts'

const DAY_S = 86_400

interface RootFlags {
  keys: string
  signers: number
  threshold?: number
  expires?: number
  previous?: string
}

interface ReleaseFlags {
  keys: string
  version: string
  out?: string
  expires?: number
  image?: string[]
  program: boolean
}

/** npm runs a script in the checkout, wherever it was typed. */
const typedPath = (path: string): string => resolve(process.env['INIT_CWD'] ?? '', path)
const inSeconds = (seconds: number): Date => new Date(Date.now() + seconds * 1000)
const invalid = (message: string): CodedError => new CodedError('E_INVALID_INPUT', message)

async function root({ threshold, expires = 730 * DAY_S, ...flags }: RootFlags): Promise<void> {
  const needed = threshold ?? Math.floor(flags.signers / 2) + 1
  if (needed > flags.signers)
    throw invalid(`--threshold ${needed} is higher than the number of signers (${flags.signers})`)
  await makeRoot({ ...flags, threshold: needed, expires: inSeconds(expires) })
  console.log(`${flags.keys} has the root and ${flags.signers} private keys, of which ${needed} must sign a release.`)
  if (flags.previous !== undefined) return console.log('Nodes move to this root with the next release that it signs.')
  console.log(
    `Keep the keys away from the nodes, and run on every node: kairos update trust ${shellWord(join(flags.keys, 'root.json'))}`,
  )
}

async function release({
  keys,
  version,
  expires = 90 * DAY_S,
  image = [],
  program,
  ...flags
}: ReleaseFlags): Promise<void> {
  const { out = typedPath(`kairos-${version}`) } = flags
  const names = [PROGRAM_TARGET, ...image.map((file) => basename(file))]
  if (!VERSION.test(version)) throw invalid(`${version} is not a version such as 1.2.0 or 1.2.0-rc.1`)
  if (!program && image.length === 0) throw invalid('--no-program needs --image')
  if (new Set(names).size < names.length) throw invalid('two files of the release would have the same name')
  if (existsSync(out)) throw new CodedError('E_EXISTS', `${out} exists`, { hint: 'name another directory with --out' })
  for (const file of image) if (!existsSync(file)) throw invalid(`${file} does not exist`)
  const signers = await openKeys(keys)
  if (signers.root.isExpired())
    throw invalid(
      `the root has expired; make the next one with \`npm run release -- root --previous ${keys} --keys NEW\``,
    )
  if (signers.root.isExpired(inSeconds(expires)))
    console.error(
      `The root expires at ${signers.root.expires}, and nodes refuse this release from then on. ` +
        `Make the next root with \`npm run release -- root --previous ${shellWord(keys)} --keys NEW\`.`,
    )
  const scratch = await mkdtemp(join(tmpdir(), 'kairos-release-'))
  try {
    const archive = join(scratch, PROGRAM_TARGET)
    if (program) console.log(`building version ${version}`)
    if (program) await packProgram(await buildProgram(scratch, version), archive)
    await signRelease({
      signers,
      version,
      files: [...(program ? [archive] : []), ...image],
      expires: inSeconds(expires),
      out,
    })
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
  console.log(
    `The release is signed. Run \`kairos add -r ${shellWord(out)}\`, and give its CID to \`kairos update apply\`.`,
  )
}

const command = new Command('npm run release --')
command
  .command('make', { isDefault: true })
  .description('build this checkout, and sign it as a release')
  .requiredOption('--keys <dir>', 'the directory of the root and its keys', typedPath)
  .option('--version <version>', 'the version of the release', ownVersion().version)
  .option('--out <dir>', 'the directory to create (default: kairos-VERSION)', typedPath)
  .option('--expires <duration>', 'how long nodes accept the release (default: 90d)', durationArgument)
  .option('--image <file>', 'add a system image for appliances; may be repeated', (file, files: string[] = []) => [
    ...files,
    typedPath(file),
  ])
  .option('--no-program', 'sign only the images')
  .action(release)
command
  .command('root')
  .description('make a root of trust and its keys')
  .requiredOption('--keys <dir>', 'the directory to create', typedPath)
  .option('--signers <n>', 'how many keys to make', countArgument(1, 32), 3)
  .option('--threshold <n>', 'how many of them must sign (default: a majority)', countArgument(1, 32))
  .option('--expires <duration>', 'how long the root is valid (default: 730d)', durationArgument)
  .option('--previous <dir>', 'the directory of the root that this one replaces', typedPath)
  .action(root)

await command.parseAsync().catch((error: unknown) => {
  process.exitCode = report(
    createIo(process, () => ({ progress: false }), new AbortController().signal),
    error,
  )
})
