/** The German texts of alerts and forecasts. */
export const deAlerts = {
  Alerts: 'Alarme',
  'Since {0}.': 'Seit {0}.',
  'It is silenced.': 'Er ist stummgeschaltet.',
  'Silence for two hours': 'Für zwei Stunden stummschalten',
  Forecast: 'Vorhersage',
  Series: 'Messreihe',
  'This series has too few readings for a forecast.': 'Diese Messreihe hat zu wenige Werte für eine Vorhersage.',
  'In {0}: about {1}, between {2} and {3}.': 'In {0}: etwa {1}, zwischen {2} und {3}.',
  'The band is a forecast. The history is too short to check it.':
    'Das Band ist eine Vorhersage. Der Verlauf ist zu kurz, um sie zu prüfen.',
  'The band is a 95 % forecast. Such bands held {0} % of {1} times.':
    'Das Band ist eine 95-%-Vorhersage. Solche Bänder trafen in {0} % von {1} Fällen zu.',
} as const
