// Refuses a Node that is too old. This file is plain JavaScript, because such a Node must be able to read it.

/** `base/host/node-version.ts` repeats this for the library, which cannot import this file. */
const REQUIRED_NODE = 26
const EXIT_ERROR = 1
/** A release that ends with this code asks its launcher to read `launch.json` again (`extras/ops/update/launched.ts`). */
const RESTART_CODE = 75

export const isNodeTooOld = Number.parseInt(process.versions.node, 10) < REQUIRED_NODE

/** Says what to install, and ends the process. */
export async function refuseNode() {
  const need = `needs Node ${REQUIRED_NODE}, but runs under Node ${process.versions.node}, so install Node ${REQUIRED_NODE} or later`
  process.stderr.write(`Kairos ${need} (https://nodejs.org/en/download).\n`)
  const reason = `it ${need}, and run \`kairos stop\` and \`kairos up\` under it`
  // Without this record the launcher goes back too, but it knows only the exit code.
  const isRecorded = await failTrial(reason).catch(() => false)
  process.exit(isRecorded ? RESTART_CODE : EXIT_ERROR)
}

/** Does what `failTrial` in `extras/ops/update/launch-state.ts` does. @returns false unless a launcher has started this release on trial */
async function failTrial(reason) {
  const { hasLauncher, release } = JSON.parse(process.env.KAIROS_LAUNCHED ?? '{}')
  if (!hasLauncher) return false
  const { open, readFile, rename } = await import('node:fs/promises')
  // This file is `update/releases/CID/node/required-node.js`.
  const [file, draft] = ['launch.json', 'launch.json.new'].map((name) => new URL(`../../../${name}`, import.meta.url))
  const { trial, ...state } = JSON.parse(await readFile(file, 'utf8'))
  if (trial.cid !== release.cid) return false
  const handle = await open(draft, 'w', 0o600)
  await handle.writeFile(JSON.stringify({ ...state, failed: { rollout: trial.rollout, reason } }))
  await handle.sync()
  await handle.close()
  await rename(draft, file)
  return true
}
