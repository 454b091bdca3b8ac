/** Porter's algorithm for English suffixes (Program 14(3), 1980), so that "restoring" finds "restored". */

const pairs = (list: string): [suffix: string, replacement: string][] =>
  list.split(' ').map((pair) => [pair.split('>')[0]!, pair.split('>')[1] ?? ''])

/** In each list, a suffix comes before the shorter ones that it ends with. */
const DERIVED = pairs(
  'ational>ate tional>tion enci>ence anci>ance izer>ize bli>ble alli>al entli>ent eli>e ousli>ous ization>ize ation>ate ' +
    'ator>ate alism>al iveness>ive fulness>ful ousness>ous aliti>al iviti>ive biliti>ble logi>log',
)
const ADJECTIVAL = pairs('icate>ic ative alize>al iciti>ic ical>ic ful ness')
const RESIDUAL = pairs('al ance ence er ic able ible ant ement ment ent ion ou ism ate iti ous ive ize')

/** Writes each consonant as `c` and each vowel as `v`. A `y` after a consonant is a vowel. */
function shapeOf(word: string): string {
  let shape = ''
  for (const letter of word) shape += 'aeiou'.includes(letter) || (letter === 'y' && shape.endsWith('c')) ? 'v' : 'c'
  return shape
}

const measureOf = (word: string): number => shapeOf(word).split('vc').length - 1
const hasVowel = (word: string): boolean => shapeOf(word).includes('v')
const endsShort = (word: string): boolean => shapeOf(word).endsWith('cvc') && !/[wxy]$/.test(word)

function withoutInflection(given: string): string {
  const word = given.replace(/(ss|i)es$/, '$1').replace(/([^s])s$/, '$1')
  if (word.endsWith('eed')) return measureOf(word.slice(0, -3)) > 0 ? word.slice(0, -1) : word
  const rest = word.replace(/(ed|ing)$/, '')
  if (rest === word || !hasVowel(rest)) return word
  if (/(at|bl|iz)$/.test(rest)) return `${rest}e`
  if (/([^aeiouylsz])\1$/.test(rest)) return rest.slice(0, -1)
  return measureOf(rest) === 1 && endsShort(rest) ? `${rest}e` : rest
}

function replaced(word: string, rules: typeof DERIVED, leastMeasure: number): string {
  const rule = rules.find(([suffix]) => word.endsWith(suffix))
  if (rule === undefined) return word
  const rest = word.slice(0, -rule[0].length)
  const applies = measureOf(rest) >= leastMeasure && (rule[0] !== 'ion' || /[st]$/.test(rest))
  return applies ? rest + rule[1] : word
}

/** @param given - in lower case; a word with other characters than a to z stays as it is */
export function stem(given: string): string {
  if (!/^[a-z]{3,}$/.test(given)) return given
  let word = withoutInflection(given)
  if (word.endsWith('y') && hasVowel(word.slice(0, -1))) word = `${word.slice(0, -1)}i`
  word = replaced(replaced(replaced(word, DERIVED, 1), ADJECTIVAL, 1), RESIDUAL, 2)
  if (word.endsWith('e')) {
    const rest = word.slice(0, -1)
    if (measureOf(rest) > (endsShort(rest) ? 1 : 0)) word = rest
  }
  return word.endsWith('ll') && measureOf(word) > 1 ? word.slice(0, -1) : word
}
