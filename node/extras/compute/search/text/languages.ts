/** Guesses the language of a passage, so that its words can be found with other endings. */
import { stemmer as danish } from '@orama/stemmers/danish'
import { stemmer as dutch } from '@orama/stemmers/dutch'
import { stemmer as english } from '@orama/stemmers/english'
import { stemmer as finnish } from '@orama/stemmers/finnish'
import { stemmer as french } from '@orama/stemmers/french'
import { stemmer as german } from '@orama/stemmers/german'
import { stemmer as greek } from '@orama/stemmers/greek'
import { stemmer as italian } from '@orama/stemmers/italian'
import { stemmer as norwegian } from '@orama/stemmers/norwegian'
import { stemmer as portuguese } from '@orama/stemmers/portuguese'
import { stemmer as romanian } from '@orama/stemmers/romanian'
import { stemmer as russian } from '@orama/stemmers/russian'
import { stemmer as spanish } from '@orama/stemmers/spanish'
import { stemmer as swedish } from '@orama/stemmers/swedish'
import { stemmer as ukrainian } from '@orama/stemmers/ukrainian'

export interface Language {
  /** Takes a word in lower case. */
  stem(word: string): string
  /** Short and frequent words, by which the language is recognised. */
  common: ReadonlySet<string>
}

const language = (stem: Language['stem'], common: string): Language => ({ stem, common: new Set(common.split(' ')) })

export const ENGLISH = language(english, 'the of and to a in is it for with on as are was be by this that at an no do')
const RUSSIAN = language(russian, 'и в не на что с по это как из за от для мы вы он к был')
const GREEK = language(greek, 'και το η ο να του της την με για στο στην από τα')

/** Among equally likely languages, the earlier one is chosen. */
export const OTHER_LANGUAGES = [
  language(german, 'der die das und in ist nicht mit von den dem des für ein eine zu auf im sie wir ihre bitte an was'),
  language(french, 'le la les de des du et est un une pour dans que qui pas sur au en à vous nous votre ce il a on'),
  language(spanish, 'el la los las de del y que en un una es por para con se su al no a lo está'),
  language(italian, 'il la le di del della che e è un una per con non sono gli dei nel in a da al'),
  language(portuguese, 'o a os as de do da dos das e que em um uma para com não no na é por se ao'),
  language(dutch, 'de het een en van is dat niet op voor met zijn te in die uw wij aan ook'),
  language(swedish, 'och att det är som en ett på för med av inte till den har jag vi i om'),
  language(danish, 'og at det er som en et på for med af ikke til den har jeg vi i om efter blev'),
  language(norwegian, 'og at det er som en et på for med av ikke til den har jeg vi i om å etter ble'),
  language(finnish, 'ja on ei että se oli ovat mutta kun tai myös joka tämä kanssa ole hän'),
  language(romanian, 'și şi în de la cu pe care este nu un o din pentru să se sunt a'),
  RUSSIAN,
  language(ukrainian, 'і в не на що з по це як із за від для ми ви він до та у був'),
  GREEK,
]

/** English comes first, because its words need no second stem. */
const ALL = [ENGLISH, ...OTHER_LANGUAGES]
const SPEAKERS = new Map<string, number[]>()
for (const [number, { common }] of ALL.entries())
  for (const word of common) SPEAKERS.set(word, [...(SPEAKERS.get(word) ?? []), number])

/** @param before - the language of the text before this one, which holds if no word tells another */
export function languageOf(text: string, before = ENGLISH): Language {
  const votes = ALL.map(() => 0)
  for (const word of text.toLowerCase().split(/[ .,;:!?'’]/))
    for (const number of SPEAKERS.get(word) ?? []) votes[number]! += 1
  const most = Math.max(...votes)
  if (most > 0) return votes[ALL.indexOf(before)] === most ? before : ALL[votes.indexOf(most)]!
  if (before !== ENGLISH) return before
  return /[а-я]{3}/i.test(text) ? RUSSIAN : /[α-ω]{3}/i.test(text) ? GREEK : ENGLISH
}
