/**
 * Parameters as text, as the OpenAPI document declares them: a list between commas, an object as JSON.
 *
 * @returns `?…`, or nothing where there is none
 */
export function queryOf(params: object): string {
  const given = Object.entries(params).flatMap(([name, value]): [string, string][] =>
    value === undefined ? [] : [[name, textOf(value)]],
  )
  const query = new URLSearchParams(given).toString()
  return query === '' ? '' : `?${query}`
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}
