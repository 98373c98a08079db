// The application's services and databases: what each has under way, and what has failed.

import { dateOf, figures, jsonOf, messageOf, none, part, span, text } from './cards.js';
import { databaseOf } from './database.js';
import { byId, el, empty, prose } from './dom.js';
import { count, size, whole } from './format.js';
import { keepShowing } from './lists.js';
import { offerQueries } from './query.js';

const NEVER_MS = 1000 * 365 * 86400e3;

const failureOf = row => row.last_failure
  ? [el('p.warn', row.has_outcome ? 'outcome not yet stored: do not give up this call' : count(row.failures, 'failure')), text(row.last_failure, 200)]
  : none();

const failedPart = service => part('Failed', service.failed_count, ['Key', 'Command', 'Index', 'Error'], service.failed.map(row => [
  text(row.key),
  [messageOf(row, 'command'), row.outcome && el('p', `Result: ${row.outcome} `, el('span.muted', text(row.reason ?? jsonOf(row, 'answer'))))],
  el('code.whole', row.index),
  [el('span.bad', text(row.error)), el('p.muted', dateOf(row.date))],
]), 'If the code has a bug, fix it in a new version of the service, and keep the old behavior for older versions, or the service halts on updated nodes. '
  + `Update every node, run \`dengine machine raise ${service.name}\`, and then \`dengine machine retry ${service.name} --all\`. `
  + `Or drop a command: \`dengine machine drop ${service.name} INDEX\`.`);

const callsPart = (service, pending) => part('Pending calls', pending, ['Key', 'Request', 'Waiting for', 'Last failure'],
  service.calls.map(call => [text(call.key), messageOf(call, 'request'), span(call.age_ms), failureOf(call)]),
  service.calls.some(call => call.failures && !call.has_outcome)
    && `An external call is retried until it has an outcome or its GiveUpAfter has elapsed. `
      + `\`dengine machine give-up ${service.name} KEY\` ends a call with an unknown outcome.`);

const dueOf = timer => timer.is_overdue ? el('span.warn', `${span(-timer.left_ms)} ago`)
  : timer.left_ms > NEVER_MS ? 'never' : timer.left_ms > 0 ? `in ${span(timer.left_ms)}` : 'now';

const timersPart = service => part('Timers', service.timer_count, ['Key', 'Command', 'Due', 'Date'],
  service.timers.map(timer => [text(timer.key), messageOf(timer, 'command'), dueOf(timer), timer.date ? dateOf(timer.date) : none()]),
  service.timers.some(timer => timer.is_overdue)
    && 'Timers are delayed while there is no leader, the service is halted, a disk is full, or handlers are far behind.');

/** Handlers of events and of calls alike. The trouble is a word. */
function handlersOf(service) {
  const troubleOf = (handler, isStuck) => !handler.is_registered ? 'Missing' : handler.is_blocking ? 'Blocks commands' : isStuck && 'Stuck';
  return [
    ...service.call_handlers.map(handler => ({ ...handler, name: handler.message, takes: 'Calls', trouble: troubleOf(handler, handler.problem) })),
    ...service.handlers.map(handler => ({ ...handler, takes: 'Events', trouble: troubleOf(handler, handler.is_stuck) })),
  ];
}

function handlersPart(service, handlers) {
  const advice = service.handlers_are_held
    ? 'Timers, event handlers and external calls are paused on this node. To resume them, remove handlers.hold and restart the node.'
    : !service.handlers_are_from_leader ? 'Handler and call failures are unavailable: only the leader tracks them, and it did not respond.'
    : handlers.some(handler => handler.trouble) && `\`dengine machine show ${service.name}\` explains how to get a handler running again.`;
  return part('Handlers', handlers.length, ['Name', 'Handles', 'Pending', 'State'], handlers.map(handler => [
    text(handler.name),
    handler.takes,
    whole(handler.pending),
    [
      handler.trouble ? el('span.pill.warn', handler.trouble) : el('span.muted', handler.pending ? 'Working' : 'Idle'),
      handler.last_failure && failureOf(handler),
    ],
  ]), advice);
}

function workOf(service) {
  const [handlers, pending] = [handlersOf(service), service.call_handlers.reduce((sum, handler) => sum + handler.pending, 0)];
  const needsOperator = service.failed_count > 0 || handlers.some(handler => handler.trouble) || service.timers.some(timer => timer.is_overdue);
  return [needsOperator, [
    figures({
      Size: service.bytes ? size(service.bytes) : el('span.muted', 'not measured yet'),
      Timers: whole(service.timer_count),
      'Pending calls': whole(pending),
      'Stored events': whole(service.events.count),
      Failed: el(service.failed_count ? 'span.bad' : 'span', whole(service.failed_count)),
      ...service.dropped_timers && { 'Total dropped timers': whole(service.dropped_timers) },
    }),
    failedPart(service), handlersPart(service, handlers), callsPart(service, pending), timersPart(service),
  ]];
}

function cardOf(service) {
  const halt = service.problem ?? service.members.find(member => member.problem)?.problem;
  const [needsOperator, work] = service.events ? workOf(service)
    : 'wal_bytes' in service ? databaseOf(service) : [false, el('p.note', prose(service.state_problem))];
  const [tone, word] = halt ? ['bad', 'Halted'] : needsOperator ? ['warn', 'Needs attention'] : ['good', 'Running'];
  return el('article.card.service', { 'aria-label': service.name },
    el('div.row.title',
      el('h2', el(`span.dot.${tone}`), service.name, el('span.muted', ` · version ${service.version}${service.is_current ? '' : ' · this node may be behind'}`)),
      el(`span.pill.${tone}`, word)),
    halt && el('p.title.bad', text(halt, 2000)),
    work);
}

// A leader that does not answer makes the request slow without any work, so the view keeps its pace.
export const openServices = ({ values }, signal) => keepShowing(byId('service-list'), signal, 'ui/services', { values }, ({ services }) => {
  offerQueries(services.filter(service => 'wal_bytes' in service).map(database => database.name));
  return services.length ? services.map(cardOf) : el('div.card', empty('Your roles do not have the `inspect` permission on any service.'));
}, 0);
