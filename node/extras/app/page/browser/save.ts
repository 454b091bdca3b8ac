/** Hands a file to the browser, to be saved as a download. */
export function save(name: string, content: Blob): void {
  // A browser guesses the type of a blob that has none, and may add `.txt` to the name.
  const typed = content.type === '' ? content.slice(0, content.size, 'application/octet-stream') : content
  const link = document.createElement('a')
  link.href = URL.createObjectURL(typed)
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000)
}
