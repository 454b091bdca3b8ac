// T full-batch rounds at noise multiplier z are one Gaussian mechanism with μ = √T / z.

/** The probability that a standard normal variable exceeds x, with a small relative error also far in the tail. */
function tail(x: number): number {
  if (x < 0) return 1 - tail(-x)
  const density = Math.exp((-x * x) / 2) / Math.sqrt(2 * Math.PI)
  if (x < 3) {
    let sum = 0
    for (let term = x, n = 3; n < 200; n += 2) {
      sum += term
      term *= (x * x) / n
    }
    return 0.5 - density * sum
  }
  let fraction = x
  for (let n = 200; n > 0; n--) fraction = x + n / fraction
  return density / fraction
}

/** The exact δ of a Gaussian mechanism at a given ε. */
function deltaOf(epsilon: number, mu: number): number {
  return tail(epsilon / mu - mu / 2) - Math.exp(epsilon) * tail(epsilon / mu + mu / 2)
}

/** The smallest noise multiplier with which this many rounds are (ε, δ)-differentially private. */
export function noiseMultiplier(epsilon: number, delta: number, rounds: number): number {
  let [safe, unsafe] = [1e-6, 100]
  for (let step = 0; step < 80; step++) {
    const mu = (safe + unsafe) / 2
    if (deltaOf(epsilon, mu) <= delta) safe = mu
    else unsafe = mu
  }
  // The margin covers rounding in the formula.
  return (Math.sqrt(rounds) / safe) * (1 + 1e-6)
}
