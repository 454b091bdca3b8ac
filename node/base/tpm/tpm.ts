import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { temporaryParent } from '../storage/temporary.ts'

/** A slow chip needs half a minute to derive an RSA key. */
const COMMAND_MS = 120_000
/** A TPM has room for only a few keys at a time. */
const turns = new Semaphore(1)

/** The TPM has answered a command with an error. */
export class TpmRefusal extends CodedError {
  /** The response code of TPM 2.0, without the number of the handle, session or parameter that it is about. */
  readonly reason: number

  constructor(command: string, code: number, detail: string) {
    super('E_TPM_REFUSED', `the TPM has refused ${command}: ${detail}`, {
      hint: 'Kairos needs a TPM 2.0 with a SHA-256 bank, whose owner and endorsement hierarchies have no password',
    })
    this.reason = (code & 0x80) === 0 ? code : code & 0xbf
  }
}

export const REASONS = { noSuchHandle: 0x8b, policyFailed: 0x9d, indexTaken: 0x14c } as const

export function isRefusal(error: unknown, reason?: number): error is TpmRefusal {
  return error instanceof TpmRefusal && (reason === undefined || error.reason === reason)
}

/** Runs the commands of tpm2-tools in a directory of their own. Secrets travel through pipes, never through files. */
export class Tpm {
  readonly #name: string
  readonly #directory: string

  constructor(name: string, directory: string) {
    this.#name = name
    this.#directory = directory
  }

  /**
   * @param line - a command with its arguments, none of which contains a space
   * @throws {CodedError} E_TPM_REFUSED, E_TPM_UNAVAILABLE
   */
  async run(line: string, input?: Uint8Array): Promise<Buffer> {
    const output = await this.#spawn(line, input)
    if (!/^(nv|pcrread|getcap|startauthsession|flushcontext)/.test(line)) await this.flush('-t')
    return output
  }

  /** Without a resource manager, the keys (`-t`) and sessions (`-l`, `-s`) of each command would stay in the TPM. */
  async flush(...kinds: ('-t' | '-l' | '-s')[]): Promise<void> {
    if (/^(device:\/dev\/tpmrm|tabrmd)/.test(this.#name)) return
    for (const kind of kinds) await this.#spawn(`flushcontext ${kind}`)
  }

  /** Runs work with a session in the file `session`. The session outlives the commands, so it must be ended. */
  async inSession<T>(flags: string, work: () => Promise<T>): Promise<T> {
    await this.run(`startauthsession -S session ${flags}`)
    try {
      await this.flush('-t')
      return await work()
    } finally {
      await this.#spawn('flushcontext session').catch(() => undefined)
    }
  }

  read(file: string): Promise<Buffer> {
    return readFile(join(this.#directory, file))
  }

  write(file: string, bytes: Uint8Array): Promise<void> {
    return writeFile(join(this.#directory, file), bytes)
  }

  #spawn(line: string, input?: Uint8Array): Promise<Buffer> {
    const [command = '', ...args] = line.split(' ')
    const env = { ...process.env, TPM2TOOLS_TCTI: this.#name }
    const options = { cwd: this.#directory, env, encoding: 'buffer', timeout: COMMAND_MS } as const
    return new Promise((resolve, reject) => {
      const child = execFile('tpm2', [command, ...args], options, (error, stdout, stderr) =>
        error === null ? resolve(stdout) : reject(this.#failure(command, error, stderr.toString())),
      )
      // A command that fails early does not read its input, and its exit code tells why.
      child.stdin?.on('error', () => undefined).end(input)
    })
  }

  #failure(command: string, cause: { code?: unknown }, stderr: string): CodedError {
    if (cause.code === 'ENOENT')
      return new CodedError('E_TPM_UNAVAILABLE', 'the program tpm2 is not installed', {
        hint: 'install the package tpm2-tools, version 5 or later',
      })
    const [, code, detail = ''] = /\(0x([0-9A-F]+)\) - (tpm:.*)/i.exec(stderr) ?? []
    if (code !== undefined) return new TpmRefusal(command, Number.parseInt(code, 16), detail)
    const why = /^ERROR: (.*)/m.exec(stderr)?.[1] ?? 'it does not answer'
    return new CodedError('E_TPM_UNAVAILABLE', `the TPM ${this.#name} cannot be used for ${command}: ${why}`, {
      hint: 'check that it exists and that this user may open it (group tss); under systemd, install the drop-in tpm.conf',
      cause,
    })
  }
}

/** Gives `work` the TPM of this name, after the earlier work of this process has ended. */
export function withTpm<T>(name: string, work: (tpm: Tpm) => Promise<T>, signal?: AbortSignal): Promise<T> {
  return turns.run(async () => {
    const directory = await mkdtemp(join(temporaryParent(), 'kairos-tpm-'))
    try {
      const tpm = new Tpm(name, directory)
      await tpm.flush('-t', '-l', '-s')
      return await work(tpm)
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  }, signal)
}
