const held = new Set<() => void>()

/** Runs `release` once: when this turn of the event loop and its microtasks are over, or at {@link releaseWrites}. */
export function holdWrite(release: () => void): void {
  if (held.add(release).size === 1) process.nextTick(releaseWrites)
}

/** Hands what the sockets have gathered to the system. Call it before work that the peers need not wait for. */
export function releaseWrites(): void {
  for (const release of held) {
    held.delete(release)
    release()
  }
}
