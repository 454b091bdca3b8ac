import type { de } from './words/de.ts'

/**
 * The page uses the browser's first language that it supports. The English texts are in the code, and are the keys of
 * the other languages' tables, so a missing translation is a type error.
 */
export type Text = keyof typeof de
type Table = Readonly<Record<Text, string>>

const TABLES: Readonly<Record<string, () => Promise<Table>>> = {
  de: async () => (await import('./words/de.ts')).de,
}

const wanted = navigator.languages.map((name) => name.split('-')[0]!)
const language = wanted.find((name) => name === 'en' || Object.hasOwn(TABLES, name)) ?? 'en'
const table = await TABLES[language]?.()

/** For numbers and dates. */
export const locale = language === 'en' ? 'en-GB' : language

/** @param values - for `{0}`, `{1}` and so on */
export function t(text: Text, ...values: readonly unknown[]): string {
  return (table?.[text] ?? text).replace(/\{(\d)\}/g, (_, at) => String(values[Number(at)]))
}
