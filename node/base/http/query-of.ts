/**
 * Writes parameters as the OpenAPI document declares them: a list with commas, and an object as JSON.
 *
 * @param repeatsLists - write a list by repeating its parameter instead
 * @returns the query with its `?`, or an empty string if there are no parameters
 */
export function queryOf(params: object, repeatsLists = false): string {
  const given = Object.entries(params).flatMap(([name, value]): [string, string][] => {
    if (repeatsLists && Array.isArray(value)) return value.map((item) => [name, String(item)])
    return value === undefined ? [] : [[name, textOf(value)]]
  })
  const query = new URLSearchParams(given).toString()
  return query === '' ? '' : `?${query}`
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}
