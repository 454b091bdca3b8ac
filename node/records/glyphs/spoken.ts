/** A longer sentence is split between words, because voices stumble over long input. */
const PIECE = /\S.{0,299}(?=\s|$)|\S{1,300}/gu
const UNITS: Record<string, string> = { Hz: 'hertz', ms: 'milliseconds', bpm: 'beats a minute' }

/** Turns Markdown into text for a voice, with an empty line after each paragraph, heading and item of a list. */
export function spokenText(markdown: string): string {
  return markdown
    .replace(/^ {0,3}(?:```|~~~|\[[^\]\n]{1,200}\]:).*$|^[ \t]*[-=*_][-=*_ ]{2,}$/gm, '')
    .replace(/^[ \t>]+/gm, '')
    .replace(/^#{1,6} +(.*)$/gm, '\n$1\n')
    .replace(/^(?:[-+*]|\d{1,3}[.)]) +/gm, '\n')
    .replace(/!?\[([^[\]]{0,500})\](?:\([^)]{0,2000}\)|\[[^\]]{0,200}\])/g, '$1')
    .replace(/<(?:\/?[a-z][^<>]{0,2000})>/gi, ' ')
    .replace(/[*`\\]|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '')
    .replace(/(?<=\d ?)(?:Hz|ms|bpm)\b/g, (unit) => UNITS[unit]!)
}

/** Splits text into the sentences that a voice speaks one at a time. Those without a letter or a digit are left out. */
export function sentencesOf(text: string): string[] {
  return text
    .split(/\n[ \t\r]*\n|(?<=[.!?]["'”’)]?)\s+(?![\s\p{Ll}])|(?<=[。！？])/u)
    .flatMap((sentence) => sentence.replace(/\s+/g, ' ').trim().match(PIECE) ?? [])
    .filter((sentence) => /[\p{L}\p{N}]/u.test(sentence))
}
