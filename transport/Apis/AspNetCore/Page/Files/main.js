// Follows the node's state, and switches between the login and the views.

import { Refusal, explain, forgetToken, get, hasToken, logIn, place, renewToken, rest } from './api.js';
import { showCluster } from './cluster.js';
import { byId, el, show } from './dom.js';
import { openKeys } from './keys.js';
import { openLeases, openLocks } from './leases.js';
import { addSamples, missingSamples, showActivity } from './plots.js';
import { clearQuery } from './query.js';
import { openServices } from './services.js';
import { openTop } from './top.js';
import { judge, judgeFailure } from './verdict.js';
import { openWatch } from './watch.js';

const POLL_MS = 500;

// Longer than a node without a leader takes to refuse a login.
const PATIENCE_MS = 3000;

const VIEWS = new Map([['services', openServices], ['top', openTop], ['keys', openKeys], ['leases', openLeases], ['locks', openLocks], ['watch', openWatch]]);

let state, heardAt, failure, view, leaving, showsValues = false;

/** The views beside the cluster's that this node has for this user. */
const offered = () => [...VIEWS.keys()].filter(name => state?.[{ services: 'shows_services', top: 'shows_top' }[name] ?? 'may_read_keys']);

/** Values can be secrets, so they are fetched only after the user has asked, and only until the user goes to another address. */
function setValuesShown(isShown) {
  if (showsValues) document.querySelectorAll('[data-has-values]').forEach(list => show(list));
  if (!isShown) clearQuery();
  showsValues = isShown;
}

function navigate() {
  leaving?.abort();
  leaving = new AbortController();
  const asked = place();
  view = state && (offered().includes(asked.view) ? asked.view : 'cluster');
  byId('tabs').hidden = offered().length === 0;
  for (const tab of byId('tabs').children) {
    tab.hidden = !['cluster', ...offered()].includes(tab.hash.slice(1));
    tab.setAttribute('aria-current', tab.hash === `#${view}`);
  }
  for (const section of document.querySelectorAll('[data-view]')) section.hidden = section.dataset.view !== view;
  byId('values').hidden = !document.querySelector('[data-view]:not([hidden]) [data-has-values]');
  show(byId('values'), showsValues ? 'Hide values' : 'Show values');
  VIEWS.get(view)?.({ ...asked.parameters, values: showsValues }, leaving.signal);
  render();
}

function render() {
  const verdict = failure ? judgeFailure(failure, state, heardAt) : state && judge(state);
  const isShown = verdict && (view === 'cluster' || verdict.tone !== 'good');
  show(byId('verdict'), isShown && el(`div.card.verdict.${verdict.tone}`, el('h2', el('span.dot'), verdict.title), verdict.lines.map(line => el('p', line))));
  show(byId('node'), state && [el(failure ? 'span.dot.bad' : 'span.dot.good'), state.user ? `${state.user} at node ${state.node_id}` : `Node ${state.node_id}`]);
  document.title = verdict ? `${verdict.title} · DEngine` : 'DEngine';
  document.body.classList.toggle('stale', Boolean(failure));
  byId('logout').hidden = !state?.user || !hasToken();
  if (view !== 'cluster') return;
  showCluster(state);
  showActivity();
}

function askForLogin() {
  const form = byId('login');
  show(byId('login-error'), hasToken() && 'Your session has ended. Log in again.');
  forgetToken();
  state = failure = undefined;
  setValuesShown(false);
  navigate();
  form.hidden = false;
  form.elements.user.focus();
  form.onsubmit = async event => {
    event.preventDefault();
    try {
      await logIn(form.elements.user.value, form.elements.password.value);
    } catch (error) {
      if (error.code !== 'auth_not_enabled') return show(byId('login-error'), explain(error));
    }

    // A fresh page holds nothing of the user before.
    location.reload();
  };
}

async function follow() {
  for (;; await rest(POLL_MS)) {
    const shown = state && offered().join();
    try {
      state = await get('ui/state', missingSamples(), PATIENCE_MS);
      [heardAt, failure] = [Date.now(), undefined];
      addSamples(state);
    } catch (error) {
      if (error instanceof Refusal && error.code === 'unauthenticated') return askForLogin();
      failure = error;
    }
    if ((state && offered().join()) === shown) render();
    else navigate();
  }
}

byId('logout').onclick = () => {
  forgetToken();
  location.reload();
};
byId('values').onclick = () => {
  setValuesShown(!showsValues);
  navigate();
};
addEventListener('hashchange', () => {
  setValuesShown(false);
  navigate();
});
renewToken();
follow();
