// Requests to the page's own node. The login lasts as long as the tab.

import { ofUrl, toUrl } from './bytes.js';

const TOKEN = 'dengine-token';

const RENEWAL_RETRY_MS = 1000;
const RENEWAL_INTERVAL_MS_MAX = 3600000;

/** The node has answered with an error. Any other failure means that it has not answered. */
export class Refusal extends Error {
  constructor(answer) {
    super(answer.message);
    this.code = answer.error;
    this.compactRevision = answer.compact_revision;
  }
}

export const explain = error => error instanceof Refusal ? error.message : 'The node is not responding.';

function withQuery(path, parameters = {}) {
  const pairs = Object.entries(parameters).filter(([, value]) => value != null).map(([name, value]) => `${name}=${toUrl(String(value))}`);
  return pairs.length ? `${path}?${pairs.join('&')}` : path;
}

/** The address of a view, so that it can be shared and the browser's Back works. */
export const link = (view, parameters) => withQuery(`#${view}`, parameters);

export function place() {
  const [view, query = ''] = location.hash.slice(1).split('?');
  return { view, parameters: Object.fromEntries(query.split('&').map(pair => pair.split('=').map(ofUrl))) };
}

export const hasToken = () => sessionStorage.getItem(TOKEN) !== null;

export const forgetToken = () => sessionStorage.removeItem(TOKEN);

export async function request(path, parameters, options) {
  const login = hasToken() ? { Authorization: `Bearer ${sessionStorage.getItem(TOKEN)}` } : {};
  const response = await fetch(withQuery(path, parameters), { ...options, cache: 'no-store', headers: { ...login, ...options.headers } });
  if (!response.ok) throw new Refusal(await response.json());
  return response;
}

export const get = async (path, parameters, timeoutMs = 30000) => (await request(path, parameters, { signal: AbortSignal.timeout(timeoutMs) })).json();

export const post = async (path, body, signal) =>
  (await request(path, {}, { method: 'POST', headers: { 'DEngine-Page': '1' }, body: JSON.stringify(body), signal })).json();

export const logIn = async (user, password) => sessionStorage.setItem(TOKEN, (await post('login', { user, password })).token);

/** Exchanges the token for a new one at a third of its time, also while the tab is hidden. */
export async function renewToken() {
  if (!hasToken()) return;
  let waitMs = RENEWAL_RETRY_MS;
  try {
    const { token, lifetime_ms } = await get('ui/token');

    // The user may have logged out meanwhile.
    if (hasToken()) sessionStorage.setItem(TOKEN, token);
    waitMs = Math.min(lifetime_ms / 3, RENEWAL_INTERVAL_MS_MAX);
  } catch (error) {
    if (error.code === 'unauthenticated' || error.code === 'auth_not_enabled') return;
  }
  setTimeout(renewToken, waitMs);
}

/** Waits, and goes on waiting while the tab is hidden: a page that is not looked at does not poll. */
export async function rest(ms) {
  await new Promise(resolve => setTimeout(resolve, ms));
  if (document.hidden) await new Promise(resolve => document.addEventListener('visibilitychange', resolve, { once: true }));
}
