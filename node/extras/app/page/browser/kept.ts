/**
 * Stores the node's last answers in the browser, for when the page is opened without its node. Rooms choose what to
 * store. Only text is stored, and it is deleted when this browser is signed out.
 */

import { storedAs } from './address.ts'

const PREFIX = storedAs('kept ')
const WRITE_MS = 60_000

interface CachedAnswer {
  /** Unix ms at which the node said it. */
  at: number
  value: unknown
}

const heard = new Map<string, CachedAnswer>()
const unwritten = new Set<string>()

export function keep(name: string, value: unknown): void {
  heard.set(name, { at: Date.now(), value })
  unwritten.add(name)
}

/** @returns undefined if nothing is stored under this name */
export function recall<T>(name: string): { at: number; value: T } | undefined {
  const written = heard.has(name) ? null : localStorage.getItem(PREFIX + name)
  const kept = written === null ? heard.get(name) : (JSON.parse(written) as CachedAnswer)
  return kept as { at: number; value: T } | undefined
}

export function forgetAll(): void {
  heard.clear()
  unwritten.clear()
  for (const name of Object.keys(localStorage)) if (name.startsWith(PREFIX)) localStorage.removeItem(name)
}

/** Writes only occasionally, and when the page may be closed, because some values change every second. */
export function startKeeping(): void {
  setInterval(write, WRITE_MS)
  document.addEventListener('visibilitychange', () => document.visibilityState === 'hidden' && write())
  window.addEventListener('pagehide', write)
}

function write(): void {
  for (const name of unwritten) {
    try {
      localStorage.setItem(PREFIX + name, JSON.stringify(heard.get(name)))
    } catch {
      // The browser's storage is full, so the older value stays.
    }
  }
  unwritten.clear()
}
