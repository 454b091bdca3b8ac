/** The German texts of the search. */
export const deSearch = {
  Search: 'Suche',
  'Search the mesh': 'Im Mesh suchen',
  Everything: 'Alles',
  Files: 'Dateien',
  Glyphs: 'Glyphen',
  'Any time': 'Jederzeit',
  'Last day': 'Letzter Tag',
  'Last 30 days': 'Letzte 30 Tage',
  'Last year': 'Letztes Jahr',
  'The newest in the mesh': 'Das Neueste im Mesh',
  'Results for “{0}”': 'Ergebnisse für „{0}“',
  'Open the content with this CID': 'Den Inhalt mit dieser CID öffnen',
  'Nothing was found.': 'Es wurde nichts gefunden.',
  'Only the first {0} hits are shown. Add a word or choose a filter to find others.':
    'Nur die ersten {0} Treffer werden gezeigt. Ein weiteres Wort oder ein Filter findet andere.',
  'Nothing was found so far.': 'Bisher wurde nichts gefunden.',
  'No word matched as typed, so similar words were searched.':
    'Kein Wort passte genau, daher wurden ähnliche Wörter gesucht.',
  'Items searched: {0}.': 'Durchsuchte Einträge: {0}.',
  'Files of which only the name was searched: {0}.': 'Dateien, von denen nur der Name durchsucht wurde: {0}.',
  'The node is still building its index, so more results may follow.':
    'Der Knoten baut seinen Index noch auf, also können weitere Ergebnisse folgen.',
  'This journal has no entry {0}.': 'Dieses Journal hat keinen Eintrag {0}.',
} as const
