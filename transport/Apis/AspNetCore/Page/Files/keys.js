// The key browser, and the history of one key.

import { explain, get, link } from './api.js';
import { asText, hexDump, isBinary, ofField, toArray, toField } from './bytes.js';
import { byId, el, empty, show } from './dom.js';
import { size, whole } from './format.js';
import { keepShowing, pager, preview } from './lists.js';

const search = byId('key-search');
const details = byId('key-history');

function pathOf(prefix) {
  const steps = [...prefix.matchAll(/[^/]*\/|[^/]+/g)].slice(-8)
    .map(({ 0: name, index }) => [el('span.muted', '›'), el('a', { href: link('keys', { prefix: prefix.slice(0, index) + name }) }, asText(name, { max: 40 }))]);
  return [el('a', { href: link('keys') }, 'All keys'), steps];
}

function listOf({ rows, next }, here) {
  const { prefix, from } = here;
  if (!rows.length && !from) {
    return prefix
      ? el('p.empty', 'No readable keys have this prefix. ', el('a', { href: link('keys', { prefix, key: prefix }) }, 'Look for a deleted key'))
      : empty('There are no keys that you have permission to read. `dengine put greeting hello` creates one.');
  }
  const items = rows.map(row => {
    const key = atob(row.key);
    const name = asText(key.slice(prefix.lastIndexOf('/') + 1) || key);
    return el('li', row.current
      ? el('a.key.row', { href: link('keys', { ...here, key }), 'aria-current': key === here.key }, name, el('span.muted', preview(row.current)))
      : el('a.key.row.folder', { href: link('keys', { prefix: key }) }, name, el('span', { 'aria-hidden': true }, '›')));
  });
  return [el('ul', items), pager(from && link('keys', { prefix }), next && link('keys', { prefix, from: atob(next.key).slice(prefix.length) }))];
}

const valueOf = (value, length) => isBinary(value) ? el('pre.dump', hexDump(value)) : el('pre', asText(value, { max: Infinity, length, keepsLines: true }));

function versionOf(row, isNewest, values) {
  const title = el('b', `Revision ${whole(row.revision)}`);
  if (!row.version) return el('div.version', el('p', title, el('span.pill.bad', 'Deleted')));
  const value = atob(row.value);
  return el('div.version',
    el('p.row', el('span', title, isNewest && el('span.pill.good', 'Current')), el('span.muted', `${row.version === 1 ? 'created' : `version ${whole(row.version)}`} · ${size(row.bytes)}`)),
    value ? valueOf(value, row.bytes) : el('p.muted', row.bytes ? 'The value is hidden. Choose "Show values" to see it.' : 'The value is empty.'),
    row.lease && el('p.muted', 'Attached to lease ', isNewest ? el('a', { href: link('leases', { from: row.lease }) }, row.lease) : row.lease),
    values && value.length < row.bytes && el('p.row', el('span.muted', `Showing the first ${size(value.length)}.`),
      el('button', isNewest ? {} : { value: row.revision }, 'Download all')));
}

const historyOf = ({ rows, next }, here, revision, values) => [
  el('div.title.row', el('h2', asText(here.key, { max: Infinity })), el('a', { href: link('keys', { ...here, key: null }) }, 'Close')),
  rows.length ? rows.map((row, at) => versionOf(row, !revision && at === 0, values)) : empty('This key has no history.'),
  !next && rows.length > 0 && rows.at(-1).version !== 1 && el('p.note', 'Earlier versions have been compacted.'),
  pager(revision && link('keys', here), next && link('keys', { ...here, revision: next.revision }), ['Newest', 'Older']),
];

async function download(key, button) {
  try {
    // The oldest version may have been written before the first revision that can be read.
    const read = revision => get('get', { key, revision, encoding: 'base64' });
    const entry = await read(button.value || null).catch(error => error.code === 'compacted' ? read(error.compactRevision) : Promise.reject(error));
    if (button.value && entry.revision !== Number(button.value)) return show(button.previousSibling, 'This version has been compacted.');
    const href = URL.createObjectURL(new Blob([toArray(atob(entry.value))], { type: 'application/octet-stream' }));
    el('a', { href, download: `value-${entry.revision}.bin` }).click();
    URL.revokeObjectURL(href);
  } catch (error) {
    show(button.previousSibling, explain(error));
  }
}

export function openKeys({ prefix = '', from, key, revision, values }, signal) {
  const here = { prefix, from, key };
  search.elements.prefix.value = toField(prefix);
  byId('watch-prefix').href = link('watch', { prefix });
  show(byId('path'), pathOf(prefix));
  if (!key) byId('key-list').querySelector('ul')?.scrollTo(0, 0);
  keepShowing(byId('key-list'), signal, 'ui/keys', { prefix, from, values }, answer => listOf(answer, here));
  details.parentElement.classList.toggle('chosen', Boolean(key));
  details.onclick = ({ target }) => void (target.matches('button') && download(key, target));
  if (key) keepShowing(details, signal, 'ui/history', { key, from: revision, values }, answer => historyOf(answer, here, revision, values));
  else show(details, empty('Choose a key to see its history.'));
}

search.onsubmit = event => {
  event.preventDefault();
  location.hash = link('keys', { prefix: ofField(search.elements.prefix.value) });
};
