// Decides which globals a script gets.
import type { Script } from './script.ts'

/** The globals, by the part of the runtime that makes them. */
export const WEB_GLOBALS = {
  events: ['Event', 'CustomEvent', 'EventTarget', 'AbortSignal', 'AbortController'],
  forms: ['Blob', 'File', 'FormData'],
  http: ['Headers', 'Request', 'Response', 'fetch'],
  streams: [
    'ReadableStream',
    'ReadableStreamDefaultReader',
    'WritableStream',
    'WritableStreamDefaultWriter',
    'TransformStream',
    'TextEncoderStream',
    'TextDecoderStream',
    'CountQueuingStrategy',
    'ByteLengthQueuingStrategy',
  ],
}

/** What runtime 2 adds or replaces. */
export const HOST_GLOBALS = {
  crypto: ['crypto', 'Crypto', 'CryptoKey', 'SubtleCrypto'],
  encoding: ['TextDecoder'],
  intl: ['Intl'],
  streams: [
    'CompressionStream',
    'DecompressionStream',
    'ReadableByteStreamController',
    'ReadableStreamBYOBReader',
    'ReadableStreamBYOBRequest',
    'ReadableStreamDefaultController',
    'TransformStreamDefaultController',
    'WritableStreamDefaultController',
  ],
}

/**
 * A packed script with a file of this name needs the web APIs. A script of runtime 1 has them only then, so a stored job
 * that tests for an API keeps its result.
 */
export const WEB_MARK = '<web>'

/**
 * A packed script with a file of this name has runtime 2. One that an earlier release has packed keeps the engine's own
 * `crypto`, `TextDecoder` and locale methods, so it keeps its results and meets no new exceptions.
 */
const RUNTIME_MARK = '<runtime>'

const NAMED = new RegExp(
  `(?<![\\w$.])(?:globalThis\\.)?(${Object.values(WEB_GLOBALS).flat().join('|')}|crypto)\\b`,
  'g',
)
const HOSTED = /\b(?:crypto|Intl|toLocale\w+|localeCompare|\w*ompressionStream|TextDecoder\w*\((?!["']utf-?8)[^)])/

export interface WebNeeds {
  hasCrypto: boolean
}

/** Says whether a script names a web API without testing for it, and so could not run without it. */
export function needsWeb({ files }: Script): boolean {
  const text = Object.values(files).join('\n')
  const names = new Set(Array.from(text.matchAll(NAMED), ([, name]) => name))
  return [...names].some((name) => !new RegExp(`typeof\\s+(globalThis\\.)?${name}\\b`).test(text))
}

/** The engine's extension for `crypto` costs each instance memory, so only a script with that word gets it. */
export function webOf(script: Script): WebNeeds {
  return { hasCrypto: !isHosted(script) && Object.values(script.files).some((text) => text.includes('crypto')) }
}

export const isMarked = ({ files }: Script): boolean => Object.hasOwn(files, WEB_MARK)
export const isHosted = ({ files }: Script): boolean => Object.hasOwn(files, RUNTIME_MARK)
export const withRuntime = ({ main, files }: Script): Script => ({ main, files: { ...files, [RUNTIME_MARK]: '2' } })

/** Says whether a node that has only runtime 1 could compute something else. */
export const needsHost = (script: Script): boolean => isHosted(script) && HOSTED.test(script.files[script.main]!)

/** The version of `quickjs-wasi`. Another one may show a script other built-ins, messages or limits, so results are not compared across them. */
export const SCRIPT_ENGINE = 'QuickJS 3.12.0'
/** The versions on which the results of runtime 2 depend. */
export const HOST_RUNTIME = `runtime 2, ICU ${process.versions['icu']}, tz ${process.versions['tz']}, ${SCRIPT_ENGINE}`
export const MODULE_RUNTIME = 'WASI preview 1'
export const runtimeOf = (script: Script): string => (isHosted(script) ? HOST_RUNTIME : `runtime 1, ${SCRIPT_ENGINE}`)

/** @returns undefined for a module, whose result depends on no engine, and for a script of a release before 0.10.0 */
export const engineIn = (runtime: string | undefined): string | undefined => /QuickJS \S+$/.exec(runtime ?? '')?.[0]
