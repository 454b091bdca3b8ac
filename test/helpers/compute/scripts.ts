import { randomUUID } from 'node:crypto'
import { encodeScript, type Sandbox, type Script } from '../../../node/extras/compute/sandbox/index.ts'

/** Runs a script as a job. @returns the JSON that it prints, or the message of its failure */
export async function runScript(sandbox: Sandbox, script: Script, limits = {}) {
  const task = { programKey: randomUUID(), args: [], env: {}, inputs: [], memoryBytes: 2 ** 25, outputBytes: 2 ** 20 }
  const source = { program: async () => encodeScript(script) }
  const options = { source, timeLimitMs: 120_000, signal: new AbortController().signal }
  const { message, stdout } = await sandbox.run({ ...task, seed: new Uint8Array(16), ...limits }, options)
  return message ?? JSON.parse(Buffer.from(stdout).toString())
}
