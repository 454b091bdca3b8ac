const held: (() => void)[] = []

/** Runs `release` once: when this turn of the event loop and its microtasks are over, or at {@link releaseWrites}. */
export function holdWrite(release: () => void): void {
  if (held.push(release) === 1) process.nextTick(releaseWrites)
}

/** Hands what the sockets have gathered to the system. Call it before work that the peers need not wait for. */
export function releaseWrites(): void {
  while (held.length > 0) held.shift()!()
}
