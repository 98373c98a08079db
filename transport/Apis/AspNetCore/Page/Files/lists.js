// What the lists of keys, versions, leases and locks share.

import { Refusal, explain, get, link, rest } from './api.js';
import { asText } from './bytes.js';
import { el, empty, show } from './dom.js';
import { size } from './format.js';

const REFRESH_MS = 2000;

// A list that is slow twice in a row is asked for less often, so that it takes about a fiftieth of a core.
const REST_PER_WORK = 50;

/** Shows a list, and keeps it fresh until the signal ends the view. */
export async function keepShowing(target, signal, path, parameters, render, restPerWork = REST_PER_WORK) {
  for (let shown, tookBeforeMs = 0; !signal.aborted;) {
    const began = performance.now();
    const answer = await get(path, parameters).catch(error => error);
    if (signal.aborted) return;
    const tookMs = answer instanceof Error ? 0 : performance.now() - began;
    const text = JSON.stringify(answer);
    if (answer instanceof Error) {
      if (answer instanceof Refusal || !shown) show(target, empty(explain(answer)));

      // Each refusal is a line in the audit log.
      if (answer.code === 'permission_denied') return;
    } else if (text !== shown) {
      show(target, render(answer));
    }
    shown = text;
    await rest(Math.min(60000, Math.max(REFRESH_MS, restPerWork * Math.min(tookMs, tookBeforeMs))));
    tookBeforeMs = tookMs;
  }
}

/** The links to the first and the next part of a list; either may be missing. */
export const pager = (first, next, names = ['First page', 'Next page']) =>
  (first || next) && el('p.pager', first && el('a', { href: first }, names[0]), next && el('a', { href: next }, names[1]));

export const keyLink = key => el('a', { href: link('keys', { prefix: key.slice(0, key.lastIndexOf('/') + 1), key }) }, asText(key));

export const preview = version => version.value ? asText(atob(version.value), { length: version.bytes }) : el('span.muted', version.bytes ? size(version.bytes) : 'empty');
