// Decides which scripts get the web APIs of runtime/.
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

/**
 * A packed script with a file of this name has the web APIs. Without it a script sees the globals of earlier releases,
 * so a stored job that tests for an API keeps its result.
 */
export const WEB_MARK = '<web>'

const NAMED = new RegExp(
  `(?<![\\w$.])(?:globalThis\\.)?(${Object.values(WEB_GLOBALS).flat().join('|')}|crypto)\\b`,
  'g',
)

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
export function webOf({ files }: Script): WebNeeds {
  return { hasCrypto: Object.values(files).some((text) => text.includes('crypto')) }
}

export const isMarked = ({ files }: Script): boolean => Object.hasOwn(files, WEB_MARK)
