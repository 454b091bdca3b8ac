/** The viewer has its own few sentences, because the page's table of words is larger than the viewer may be. */
const EN = {
  title: 'A file for you',
  opening: 'Opening the link…',
  ready: 'The file is encrypted on its way, and your browser decrypts it. Open it only if you trust the sender.',
  download: 'Download',
  downloading: 'Downloading. Keep this page open.',
  done: 'The file is complete and checked. Look for it in your downloads.',
  saveAgain: 'Save again',
  tryAgain: 'Try again',
  cut: 'This link is incomplete. Copy all of it, including the part after #, or ask the sender to send it again.',
  wrongKey: 'The end of this link has been changed. Copy it again, or ask the sender to send it again.',
  ended: 'This link has expired or was revoked. Ask the sender for a new one.',
  offline: 'The connection was lost. Check your network, and try again.',
  unavailable: 'The sender’s server cannot deliver the file now. Try again later, or tell the sender.',
  damaged: 'The server sent something other than the file, so nothing was saved. Tell the sender.',
  full: 'This browser has no room for the file. Free some space, or use a window that is not private.',
  unsupported: 'This browser cannot open the link. Try it in a newer one.',
}
export type Word = keyof typeof EN

const DE: Record<Word, string> = {
  title: 'Eine Datei für dich',
  opening: 'Der Link wird geöffnet…',
  ready:
    'Die Datei reist verschlüsselt, und dein Browser entschlüsselt sie. Öffne sie nur, wenn du dem Absender vertraust.',
  download: 'Herunterladen',
  downloading: 'Die Datei wird geladen. Lass diese Seite offen.',
  done: 'Die Datei ist vollständig und geprüft. Du findest sie in deinen Downloads.',
  saveAgain: 'Noch einmal speichern',
  tryAgain: 'Noch einmal versuchen',
  cut: 'Dieser Link ist unvollständig. Kopiere ihn ganz, auch den Teil nach #, oder lass ihn dir noch einmal schicken.',
  wrongKey: 'Das Ende dieses Links wurde verändert. Kopiere ihn erneut, oder lass ihn dir noch einmal schicken.',
  ended: 'Dieser Link ist abgelaufen oder wurde widerrufen. Bitte den Absender um einen neuen.',
  offline: 'Die Verbindung ist abgebrochen. Prüfe dein Netz, und versuche es noch einmal.',
  unavailable:
    'Der Server des Absenders kann die Datei gerade nicht liefern. Versuche es später, oder sag dem Absender Bescheid.',
  damaged: 'Der Server hat etwas anderes als die Datei geschickt; nichts wurde gespeichert. Sag dem Absender Bescheid.',
  full: 'Dieser Browser hat keinen Platz für die Datei. Schaffe Platz, oder nimm ein Fenster, das nicht privat ist.',
  unsupported: 'Dieser Browser kann den Link nicht öffnen. Versuche es mit einem neueren.',
}

export const language =
  navigator.languages.map((name) => name.split('-')[0]!).find((name) => /^(en|de)$/.test(name)) ?? 'en'
export const WORDS = language === 'de' ? DE : EN

/** A failure that the viewer can explain. */
export class ViewerError extends Error {
  readonly word: Word

  constructor(word: Word) {
    super(WORDS[word])
    this.word = word
  }
}
