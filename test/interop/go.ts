import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const run = promisify(execFile)

/** The Go of conda-forge looks for a C compiler of its own, and no program of the tests needs one. */
export const GO_ENV = { ...process.env, CGO_ENABLED: '0' }

/** Builds a program of others from its sources, at this version. @param folder - where it comes to lie */
export async function install(program: string, folder: string): Promise<void> {
  await run('go', ['version']).catch(() => {
    throw new Error('these tests need Go 1.24 or later on the PATH: https://go.dev/dl')
  })
  await run('go', ['install', program], { env: { ...GO_ENV, GOBIN: folder } })
}
