/** A browser does not show its network interfaces. */
export function networkInterfaces(): Record<string, never> {
  return {}
}
