// The box for a read-only query. It is outside the cards, so that their refresh leaves it alone.

import { explain, post } from './api.js';
import { text } from './cards.js';
import { byId, el, show } from './dom.js';
import { count, duration } from './format.js';

const form = byId('query');
const result = byId('query-result');

let running;

const cellOf = value => typeof value === 'string' ? text(value, 2000) : el(value.literal === 'NULL' ? 'code.muted' : 'code.accent', value.literal);

const resultOf = ({ columns, rows, has_more, ms }) => [
  columns.length > 0 && el('div.grid', { tabindex: 0, role: 'group', 'aria-label': 'Rows' }, el('table',
    el('thead', el('tr', columns.map(name => el('th', text(name))))),
    el('tbody', rows.map(row => el('tr', row.map(value => el('td', cellOf(value)))))))),
  el('p.note', `${has_more ? 'The first ' : ''}${count(rows.length, 'row')}, in ${duration(Math.max(1, ms) / 1000)}`),
];

export function offerQueries(names) {
  form.hidden = names.length === 0;
  show(form.elements.database, names.map(name => el('option', name)));
}

/** Cancels the running query, and removes the rows, which can be secrets. */
export function clearQuery() {
  running?.abort();
  form.elements.cancel.hidden = true;
  show(result);
}

form.elements.cancel.onclick = clearQuery;
form.elements.sql.onkeydown = event => {
  if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
};
form.onsubmit = async event => {
  event.preventDefault();
  clearQuery();
  const { signal } = running = new AbortController();
  form.elements.cancel.hidden = false;
  show(result, el('p.note', 'Running…'));
  const shown = await post('ui/query', { name: form.elements.database.value, sql: form.elements.sql.value }, signal)
    .then(resultOf, error => el('p.note.bad', { role: 'alert' }, text(explain(error), 2000)));
  if (signal.aborted) return;
  form.elements.cancel.hidden = true;
  show(result, shown);
};
