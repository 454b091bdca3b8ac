// The host parses URLs. The engine's own extension lacks `searchParams`, and would add half a megabyte to each instance.

export const FIELDS = [
  'href',
  'origin',
  'protocol',
  'username',
  'password',
  'host',
  'hostname',
  'port',
  'pathname',
  'search',
  'hash',
] as const

const partsOf = (url: URL | null): object | null =>
  url && Object.fromEntries(FIELDS.map((field) => [field, url[field]]))

export const URL_CALLS = {
  parseUrl: (text: string, base: string | null) => partsOf(URL.parse(text, base ?? undefined)),
  changeUrl: (href: string, field: string, value: string) => partsOf(Object.assign(new URL(href), { [field]: value })),
  parseQuery: (text: string) => [...new URLSearchParams(text)],
  writeQuery: (pairs: [string, string][]) => new URLSearchParams(pairs).toString(),
}
