// Everything in words: rows, frames, what a row has changed.

const OUTCOME_WORDS = { ok: 'succeeds', fail: 'fails', info: 'ends with an unknown outcome' };

const nameOf = (position) => `n${position + 1}`;

function seconds(ms) {
  return (ms / 1000).toFixed(6).replace(/(\.\d{3})(\d{3})$/, '$1\u2009$2') + '\u2009s';
}

function span(ms) {
  if (ms === Infinity) return 'indefinitely';
  if (ms >= 1000) return `${(ms / 1000).toFixed(2)}\u2009s`;
  return ms >= 1 ? `${ms.toFixed(ms >= 100 ? 0 : 1)}\u2009ms` : `${(ms * 1000).toFixed(0)}\u2009µs`;
}

// A step where there is little room: without its duration, which is drawn, and without numbers that nobody reads.
const shortText = (step) => step.text.replace(/ for [\d.]+(us|ms|s)$/, '').replace(/ damages at \d+/, ': bit flip').replace(/(\d+\.\d)\d+/g, '$1');

const frameName = (frame) => frames.names[frames.kind[frame]];

const frameText = (frame) => `${frameName(frame)} (${frames.texts[frames.text[frame]]})`;

function fateText(frame) {
  const parts = [];
  if (frames.fate[frame] === Fate.cut) return 'lost: the link is cut';
  if (frames.fate[frame] === Fate.lost) return 'lost in transit';
  if (frames.arrival[frame] >= 0) parts.push(`${frames.fate[frame] === Fate.late ? 'late: ' : ''}arrives after ${span(rows.at[frames.arrival[frame]] - frames.sentAt[frame])}`);
  if (frames.copy[frame] >= 0) parts.push(`a duplicate arrives after ${span(rows.at[frames.copy[frame]] - frames.sentAt[frame])}`);
  if (frames.loss[frame] >= 0) parts.push(frames.fate[frame] === Fate.damaged ? 'corrupted, and rejected on arrival' : 'lost: the receiver is down, or the link is cut');
  return parts.length ? parts.join('; ') : 'held back, or still in transit at the end of the run';
}

function rowText(row) {
  const node = nameOf(rows.node[row]);
  const subject = rows.subject[row];
  switch (rows.kind[row]) {
    case RowKind.arrived: return `${node} receives ${frameText(subject)} from ${nameOf(frames.from[subject])}${frames.copy[subject] === row ? ' (duplicate)' : ''}`;
    case RowKind.damaged: return `${node} rejects a corrupted ${frameName(subject)} from ${nameOf(frames.from[subject])}`;
    case RowKind.lost: return `${frameText(subject)} from ${nameOf(frames.from[subject])} to ${node} is lost`;
    case RowKind.diskDone: return `${node}: the disk has finished a job`;
    case RowKind.snapshot: return `${node}: a snapshot step`;
    case RowKind.wake: return `${node}: a timer is due`;
    case RowKind.pass: return `${node} ends an event loop pass${sentText(row)}`;
    case RowKind.request: return `${node} receives a client request`;
    case RowKind.start: return `${node} starts`;
    case RowKind.mended: return `${node}: the clock or disk is back to normal`;
    case RowKind.step: return steps[subject].text;
    case RowKind.begun: return `${operations[subject].text} begins`;
    case RowKind.ended: return `${operations[subject].text} ${OUTCOME_WORDS[operations[subject].outcome] || operations[subject].outcome}${valueText(operations[subject])}`;
    case RowKind.settled: return `faults end${leftText()}`;
    case RowKind.verdict: return run.verdict === 'passed' ? run.problem || 'the run passed' : `${run.verdict}: ${run.reason}`;
    default: throw new Error(`unknown kind of row ${rows.kind[row]}`);
  }
}

function valueText(operation) {
  if (!operation.value) return '';
  return operation.text.includes('cas ') ? `, expecting ${operation.value}` : `: ${operation.value}`;
}

function leftText() {
  const left = run.left.map((what, i) => (what === 'Whole' ? '' : `${nameOf(i)} stays ${what}`)).filter(Boolean);
  return left.length ? `; ${left.join(', ')}` : '';
}

function sentBy(row) {
  let first = lastAtMost(frames.row, row - 1) + 1;
  const sent = [];
  while (first < frames.count && frames.row[first] === row) sent.push(first++);
  return sent;
}

function sentText(row) {
  const byKind = new Map();
  for (const frame of sentBy(row)) {
    const name = frameName(frame);
    if (!byKind.has(name)) byKind.set(name, []);
    byKind.get(name).push(nameOf(frames.to[frame]));
  }
  if (byKind.size === 0) return '';
  return ': ' + [...byKind].map(([name, to]) => `${name} to ${[...new Set(to)].join(', ')}`).join('; ');
}

const FIELD_NAMES = [[Field.term, 'term'], [Field.commit, 'commit'], [Field.applied, 'applied'], [Field.last, 'last'], [Field.durable, 'synced to'], [Field.writes, 'writes waiting'], [Field.reads, 'reads waiting']];

// What a row has changed, as triples: node and field, before, after.
function changes(row) {
  const found = [];
  for (const node of nodes) {
    const i = stateIndex(node, row);
    if (i < 0 || node.row[i] !== row) continue;
    const add = (name, before, after) => before !== after && found.push([`${node.name} ${name}`, before, after]);
    add('role', i ? roleOf(node, i - 1) : 'down', roleOf(node, i));
    for (const [field, name] of FIELD_NAMES) add(name, i ? node.fields[field][i - 1] : 0, node.fields[field][i]);
    add('vote', voteText(i ? node.fields[Field.votedFor][i - 1] : 0), voteText(node.fields[Field.votedFor][i]));
    const clock = (at) => clockOf(node.fields[Field.clockRate][at]) || 'normal';
    if (i) add('clock', clock(i - 1), clock(i));
  }
  return found;
}

const voteText = (id) => (id ? `n${id}` : 'none');
