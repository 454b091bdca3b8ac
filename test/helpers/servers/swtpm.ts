import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../processes.ts'

const run = promisify(execFile)

/** A software TPM on a socket in its own directory. Tests use no other TPM. */
export class SoftwareTpm {
  readonly name: string
  readonly #directory: string
  readonly #socket: string
  #child: ChildProcess | undefined

  private constructor(directory: string) {
    this.#directory = directory
    this.#socket = join(directory, 'tpm')
    this.name = `swtpm:path=${this.#socket}`
  }

  /** @param maker - the directory of a certificate authority that certifies the TPM, as a manufacturer does */
  static async start(directory: string, maker?: string): Promise<SoftwareTpm> {
    await mkdir(join(directory, 'state'), { recursive: true })
    if (maker !== undefined) await certify(join(directory, 'state'), maker)
    const tpm = new SoftwareTpm(directory)
    await tpm.powerOn()
    return tpm
  }

  async powerOn(): Promise<void> {
    const sockets = { '--server': this.#socket, '--ctrl': `${this.#socket}.ctrl` }
    for (const socket of Object.values(sockets)) await rm(socket, { force: true })
    const args = ['socket', '--tpm2', '--tpmstate', `dir=${this.#directory}/state`]
    const listen = Object.entries(sockets).flatMap(([flag, path]) => [flag, `type=unixio,path=${path}`])
    this.#child = spawn('swtpm', [...args, ...listen, '--flags', 'not-need-init,startup-clear'], { stdio: 'ignore' })
    await once(this.#child, 'spawn')
    await eventually('the TPM listens', () => Object.values(sockets).every(existsSync))
  }

  /** Cuts the power, so the TPM gets no orderly shutdown. */
  async powerOff(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    if (child?.kill('SIGKILL') === true) await once(child, 'exit')
  }

  async reboot(): Promise<void> {
    await this.powerOff()
    await this.powerOn()
  }

  /** Becomes another TPM under the same name. */
  async replace(maker?: string): Promise<void> {
    await this.powerOff()
    await rm(join(this.#directory, 'state'), { recursive: true })
    await mkdir(join(this.#directory, 'state'))
    if (maker !== undefined) await certify(join(this.#directory, 'state'), maker)
    await this.powerOn()
  }

  /** Changes a PCR, as another boot chain would. */
  async measure(pcr: number): Promise<void> {
    await this.tool('pcrextend', `${pcr}:sha256=${'ab'.repeat(32)}`)
  }

  async tool(...args: string[]): Promise<string> {
    return (await run('tpm2', args, { env: { ...process.env, TPM2TOOLS_TCTI: this.name } })).stdout
  }
}

/** @returns the file with the certificates of a maker that has certified a TPM */
export async function rootsOf(maker: string): Promise<string> {
  const certificates = ['swtpm-localca-rootca-cert.pem', 'issuer.pem'].map((name) => readFile(join(maker, name)))
  await writeFile(join(maker, 'roots.pem'), await Promise.all(certificates))
  return join(maker, 'roots.pem')
}

export async function certify(state: string, maker: string): Promise<void> {
  await mkdir(state, { recursive: true })
  await mkdir(maker, { recursive: true })
  const files = {
    'ca.conf': `statedir = ${maker}\nsigningkey = ${maker}/key.pem\nissuercert = ${maker}/issuer.pem\ncertserial = ${maker}/serial\n`,
    'ca.options': '--platform-manufacturer Test\n--platform-version 1\n--platform-model Test\n',
    'setup.conf': `create_certs_tool = swtpm_localca\ncreate_certs_tool_config = ${maker}/ca.conf\ncreate_certs_tool_options = ${maker}/ca.options\n`,
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(maker, name), text)
  await run('swtpm_setup', ['--tpm2', '--tpmstate', state, '--create-ek-cert', '--config', join(maker, 'setup.conf')])
}
