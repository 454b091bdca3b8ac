import { chmodSync, chownSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { EXIT } from '../../node/base/host/error-kinds.ts'
import { exitCodeOf } from '../../node/base/host/errors.ts'
import { codeOf, messageOf } from '../../protocols/shared/errors.ts'
import { placeInContainers, prepareFounderVolumes, prepareGuestVolumes, tellStory } from './containers.ts'
import { say } from './say.ts'

/** What docker-compose.yml runs on the volumes of all nodes, which are mounted in /mesh by name. */
const STEPS = { founders: prepareFounderVolumes, guests: prepareGuestVolumes, story: tellStory }
/** The nodes run as this user; a new volume belongs to root, and all may read it. */
const USER = 1000

const stop = new AbortController()
for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, () => stop.abort())
const step = STEPS[process.argv[2] as keyof typeof STEPS]
try {
  // The story runs for as long as the mesh does, so it holds only the volumes of the sites.
  const nodes = placeInContainers('/mesh').filter(({ sensor }) => step !== tellStory || sensor !== null)
  for (const { path } of nodes) {
    chmodSync(path, 0o700)
    chownSync(path, USER, USER)
  }
  process.setgid?.(USER)
  process.setuid?.(USER)
  await step(nodes, { root: tmpdir(), signal: stop.signal })
} catch (error) {
  if (!stop.signal.aborted) say(messageOf(error))
  process.exitCode = stop.signal.aborted ? EXIT.interrupted : exitCodeOf(codeOf(error))
}
