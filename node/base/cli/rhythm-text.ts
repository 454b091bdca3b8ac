/** People count pulses and breaths by the minute, and give slower rhythms by their cycle. */
const [SLOWEST_COUNTED_HZ, FASTEST_COUNTED_HZ] = [0.05, 3.5]
/** Six digits show a tenth of a millihertz on the mains. */
const HERTZ_DIGITS = 6
const SLOW_DIGITS = 4

type Phrase =
  | '{0} Hz'
  | '{0} a minute'
  | 'a cycle of {0} s'
  | 'a cycle of {0} min'
  | 'a cycle of {0} h'
  | 'a cycle of {0} days'

/** Puts a rounded number into a phrase. The page passes one for its language. */
type Wording = (phrase: Phrase, value: number) => string
const inEnglish: Wording = (phrase, value) => phrase.replace('{0}', String(value))

/** Words a rhythm as people say it: "a cycle of 24 h", "72 a minute" or "49.98 Hz". Every screen uses this function. */
export function rhythmText(hertz: number, word = inEnglish): string {
  const say = (phrase: Phrase, value: number, digits = SLOW_DIGITS): string =>
    word(phrase, Number(value.toPrecision(digits)))
  if (!isSlowRhythm(hertz)) return say('{0} Hz', hertz, HERTZ_DIGITS)
  if (hertz >= SLOWEST_COUNTED_HZ) return say('{0} a minute', 60 * hertz)
  const seconds = 1 / hertz
  if (seconds < 120) return say('a cycle of {0} s', seconds)
  if (seconds < 7200) return say('a cycle of {0} min', seconds / 60)
  return seconds < 259_200 ? say('a cycle of {0} h', seconds / 3600) : say('a cycle of {0} days', seconds / 86_400)
}

/** Whether people do not give this rhythm in hertz. */
export function isSlowRhythm(hertz: number): boolean {
  return hertz > 0 && hertz <= FASTEST_COUNTED_HZ
}

/** Words the rhythm of an ω in rad/s. */
export function omegaText(omega: number): string {
  return rhythmText(omega / (2 * Math.PI))
}
