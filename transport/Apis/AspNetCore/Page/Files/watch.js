// The live watch. It reads /watch by fetch, because an EventSource cannot send a token.

import { Refusal, explain, get, link, request, rest } from './api.js';
import { asText, endOf, ofField, ofText, toField } from './bytes.js';
import { byId, el, empty, show, table } from './dom.js';
import { clock, whole } from './format.js';
import { keyLink } from './lists.js';

const ROWS_MAX = 100;

// Beyond these in a second the watch pauses: it could not be read, and would take the node's time from its clients.
const CHANGES_MAX = 1000;
const BYTES_MAX = 8 << 20;

const PASSING_ERRORS = ['no_leader', 'not_ready', 'overloaded'];

const search = byId('watch-search');
const toggle = byId('watch-pause');
let rows = [], drawing;

class TooBusy extends Error {}

const tell = (tone, ...text) => show(byId('watch-state'), el(`span.dot.${tone}`), text);

function cellsOf(row) {
  const isPut = row.type === 'put';
  return [
    el('span.muted', clock(row.time)),
    whole(row.revision),
    isPut ? el('span.pill.good', 'Put') : el('span.pill.bad', 'Delete'),
    keyLink(row.key_encoding ? atob(row.key) : ofText(row.key)),
    isPut && (row.value === undefined ? el('span.muted', 'hidden') : asText(row.value)),
  ];
}

function draw() {
  drawing = undefined;
  show(byId('changes'), rows.length ? table(['Seen at', 'Revision', 'Change', 'Key', 'Value'], rows.map(cellsOf)) : empty('Changes appear here as they happen, the newest first.'));
}

function add({ revision, events }) {
  const added = events.slice(-ROWS_MAX).map(event => ({ ...event, revision, time: Date.now(), value: event.value && atob(event.value.slice(0, 200)) }));
  rows = [...added.reverse(), ...rows].slice(0, ROWS_MAX);
  drawing ??= setTimeout(draw, 200);
}

async function* batchesOf(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let open = '', since = 0, changes = 0, bytes = 0;
  for (let piece; !(piece = await reader.read()).done;) {
    if (performance.now() - since > 1000) [since, changes, bytes] = [performance.now(), 0, open.length];
    if ((bytes += piece.value.length) > BYTES_MAX) throw new TooBusy();
    const lines = (open + piece.value).split('\n');
    open = lines.pop();
    for (const line of lines.filter(line => line.startsWith('data: '))) {
      const batch = JSON.parse(line.slice('data: '.length));
      if (batch.error) throw new Refusal(batch);
      yield batch;
      if ((changes += batch.events.length) > CHANGES_MAX) throw new TooBusy();
    }
  }
}

/** The parts of a prefix that the user may read. A watch has to lie within one. */
async function partsOf(prefix) {
  const parts = [];
  for (const readable of await get('ui/readable')) {
    const start = [prefix, atob(readable.start)].sort()[1];
    const end = [endOf(prefix), atob(readable.end)].filter(Boolean).sort()[0] ?? '';
    if (end && start >= end) continue;
    const before = parts.at(-1);
    if (!before || (before.end && before.end < start)) parts.push({ start, end });
    else if (before.end && (!end || end > before.end)) before.end = end;
  }
  if (!parts.length) throw new Refusal({ message: 'Your roles do not have permission to read any keys with this prefix.' });
  return parts;
}

function nameOf({ start, end }) {
  if (end === endOf(start)) return start ? ['keys that begin with ', asText(start)] : 'all keys';
  return end === `${start}\0` ? ['the key ', asText(start)] : ['keys', start && [' from ', asText(start)], end && [' before ', asText(end)]];
}

/** Resumes behind the last revision after a broken connection. Returns why it cannot go on. */
async function follow(prefix, part, values, signal) {
  for (const headers = {}; !signal.aborted; await rest(1000)) {
    try {
      const parts = await partsOf(prefix);
      const chosen = parts[Number(part)] ?? parts[0];
      const response = await request(values ? 'watch' : 'ui/watch', { ...chosen, encoding: 'base64' }, { signal, headers });
      headers['DEngine-History'] = response.headers.get('DEngine-History') ?? '';
      const others = parts.map((other, at) => other !== chosen && [' · ', el('a', { href: link('watch', { prefix, part: at }) }, 'switch to ', nameOf(other))]);
      tell('good', 'Watching ', nameOf(chosen), others);
      for await (const batch of batchesOf(response)) {
        headers['Last-Event-ID'] = batch.revision;
        add(batch);
      }
    } catch (error) {
      if (error instanceof TooBusy) return 'Paused: these keys change too fast to display. Watch a longer prefix.';
      if (error instanceof Refusal && !PASSING_ERRORS.includes(error.code)) return error.message;
      if (!signal.aborted) tell('warn', `${explain(error)} The watch will resume where it stopped.`);
    }
  }
}

export function openWatch({ prefix = '', part, values }, leaving) {
  let running;
  function pause(reason) {
    running.abort();
    show(toggle, 'Resume');
    tell('warn', reason);
  }

  async function start() {
    running = new AbortController();
    const signal = AbortSignal.any([leaving, running.signal]);
    show(toggle, 'Pause');
    tell('muted', 'Connecting…');
    const reason = await follow(prefix, part, values, signal);
    if (!signal.aborted) pause(reason);
  }

  toggle.onclick = () => running.signal.aborted ? start() : pause('Paused. Changes made while paused will not be shown.');
  search.elements.prefix.value = toField(prefix);
  search.onsubmit = event => {
    event.preventDefault();
    const asked = ofField(search.elements.prefix.value);
    if (asked !== prefix) location.hash = link('watch', { prefix: asked });
    else if (running.signal.aborted) start();
  };
  rows = [];
  draw();
  start();
}
