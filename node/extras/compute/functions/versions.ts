// Deploys, rolls back and removes functions.
import { randomUUID } from 'node:crypto'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { checkGrant, rightText } from '../../../base/http/right-list.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Tokens } from '../../state/tokens/index.ts'
import { functionDeploy, functionRemove, versionsOf, type Version } from './commands.ts'
import { CPU_MS } from './limits.ts'
import type { Bundle } from './messages.ts'
import type { deployFunction, VersionRow } from './routes.ts'
import { codeOfScript, rightsOf, settingsOf, type Settings, type Store } from './store.ts'

const MAX_SETTINGS_BYTES = 3400
const MAX_VALUES_BYTES = 131_072

type Deployment = ParamsOf<typeof deployFunction>

interface Parts {
  cell: CellState
  tokens: Tokens
  store: Store
  /** Throws if the script could not answer a request. */
  check(name: string, key: string, bundle: Bundle): Promise<void>
  /** The names of the members that have only runtime 1. */
}

const invalid = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

function merged(
  { script, assets, allow, env = {}, secrets = {}, kv = {}, cpuMs: givenMs, unset = [] }: Deployment,
  before: Bundle | undefined,
): Bundle {
  const taken = Object.keys(kv).find((key) => Object.hasOwn({ ...env, ...secrets }, key))
  if (taken !== undefined) throw invalid(`${taken} is both a namespace and a variable`, 'give it only once')
  const twice = Object.keys(env).find((key) => Object.hasOwn(secrets, key))
  if (twice !== undefined) throw invalid(`${twice} is both a variable and a secret`, 'give it only once')
  if (!Object.hasOwn(script.files, script.main))
    throw invalid(`the script has no file ${script.main}`, 'name one of its files in main')
  const unknown = unset.find((key) => !Object.hasOwn({ ...before?.env, ...before?.secrets, ...before?.kv }, key))
  if (unknown !== undefined)
    throw invalid(`the function has no variable or secret ${unknown}`, `see ${kairos('function ls --json')}`)
  const gone = new Set([...unset, ...Object.keys({ ...env, ...secrets, ...kv })])
  const kept = (values: Record<string, string> = {}) =>
    Object.fromEntries(Object.entries(values).filter(([key]) => !gone.has(key)))
  const values = { env: { ...kept(before?.env), ...env }, secrets: { ...kept(before?.secrets), ...secrets } }
  if (Buffer.byteLength(JSON.stringify(values)) > MAX_VALUES_BYTES)
    throw invalid('the variables and secrets are larger than 128 KiB', 'keep data in keys instead')
  // Taking all rights away also ends the namespaces, which bring rights.
  const spaces = { ...(allow?.length !== 0 && kept(before?.kv)), ...kv }
  const cpuMs = givenMs ?? before?.cpuMs ?? CPU_MS
  const options = { ...(Object.keys(spaces).length > 0 && { kv: spaces }), ...(cpuMs > CPU_MS && { cpuMs }) }
  return {
    script,
    assets: assets === null ? undefined : (assets ?? before?.assets),
    ...values,
    ...options,
    decodes: true,
  }
}

export class Versions {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** The newest comes first. @throws {CodedError} E_FUNCTION_UNKNOWN */
  async of(name: string, isStale = false): Promise<Version[]> {
    const { cell } = this.#parts
    if (!isStale) await cell.read()
    const all = versionsOf(cell.tree, name)
    if (all.length > 0) return all
    throw new CodedError('E_FUNCTION_UNKNOWN', `there is no function ${name}`, { hint: `see ${kairos('function ls')}` })
  }

  suspensionOf({ token, tokenSigner }: Settings): string | undefined {
    const withdrawal = token && this.#parts.tokens.withdrawalOf(token, tokenSigner)
    return withdrawal && `suspended, since ${token} deployed it and ${withdrawal}`
  }

  rowOf(name: string, version: Version): VersionRow {
    const settings = settingsOf(version)
    const { by, from = null, env, secrets, kv, cpuMs, whenLocked } = settings
    const options = {
      allow: rightsOf(settings),
      ...(kv && { kv }),
      ...(cpuMs !== undefined && { cpuMs }),
      ...(whenLocked && { whenLocked }),
    }
    const [time, suspension] = [new Date(version.time).toISOString(), this.suspensionOf(settings) ?? null]
    return { name, version: version.number, code: version.code, time, by, from, ...options, env, secrets, suspension }
  }

  async deploy(params: Deployment, caller: Caller): Promise<VersionRow> {
    const { cell, store, check } = this.#parts
    const { name } = params
    await cell.read()
    const all = versionsOf(cell.tree, name)
    const [before] = all
    const bundle = merged(params, before && (await store.get(name, before)))
    const allow = params.allow ?? (before === undefined ? [] : settingsOf(before).allow)
    const { whenLocked = before && settingsOf(before).whenLocked } = params
    const settings = await this.#granted(
      {
        allow,
        whenLocked: whenLocked ?? undefined,
        env: Object.keys(bundle.env),
        secrets: Object.keys(bundle.secrets),
        kv: bundle.kv,
        cpuMs: bundle.cpuMs,
      },
      caller,
    )
    await check(name, randomUUID(), bundle)
    const stored = await store.put(name, bundle)
    return this.#publish(name, all, { ...stored, code: codeOfScript(bundle.script), settings })
  }

  async rollBack(name: string, wanted: number | undefined, caller: Caller): Promise<VersionRow> {
    const all = await this.of(name)
    const earlier = wanted === undefined ? all[1] : all.find(({ number }) => number === wanted)
    if (earlier === undefined)
      throw new CodedError(
        'E_FUNCTION_UNKNOWN',
        `${name} has no ${wanted === undefined ? 'earlier version' : `version ${wanted}`}`,
        {
          hint: `see ${kairos(`function history ${name}`)}`,
        },
      )
    const { number: from, time: _, ...contents } = earlier
    return this.#publish(name, all, {
      ...contents,
      settings: await this.#granted({ ...settingsOf(earlier), from }, caller),
    })
  }

  /** @returns the number of deleted versions */
  async remove(name: string): Promise<number> {
    const { cell, store } = this.#parts
    const all = await this.of(name)
    await cell.submit(requestOf(functionRemove, { name }))
    await store.forget(
      name,
      all.map(({ bundle }) => bundle),
    )
    return all.length
  }

  /** Nobody grants what they lack, also not by keeping the rights of an earlier version. */
  async #granted(given: Omit<Settings, 'by'>, caller: Caller): Promise<string> {
    const { tokens } = this.#parts
    // The stored list lacks the rights that others cover, and that list decides what the namespaces bring.
    const granted = { ...given, allow: (await tokens.checkedRights(given.allow)).map(rightText) }
    checkGrant(caller, await tokens.checkedRights(rightsOf(granted)))
    const grantor = { by: caller.name, token: caller.tokenName, tokenSigner: caller.tokenSigner }
    const text = JSON.stringify({ ...granted, ...grantor } satisfies Settings)
    if (Buffer.byteLength(text) <= MAX_SETTINGS_BYTES) return text
    throw invalid('the rights and the names of the variables are larger than 3 KiB', 'use fewer or shorter ones')
  }

  async #publish(name: string, all: Version[], version: Omit<Version, 'number' | 'time'>): Promise<VersionRow> {
    const { cell, store } = this.#parts
    const after = all[0]?.number ?? 0
    await cell.submit(requestOf(functionDeploy, { name, after, version }))
    const published = versionsOf(cell.tree, name).find(({ number }) => number === after + 1)
    await store.forget(
      name,
      all.map(({ bundle }) => bundle),
    )
    if (published === undefined) throw new CodedError('E_FUNCTION_CHANGED', `${name} was removed while the command ran`)
    return this.rowOf(name, published)
  }
}
