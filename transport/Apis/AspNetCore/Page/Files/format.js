// Numbers as people read them.

const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 }).format;

export const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 }).format;

export const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 }).format;

export const clock = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' }).format;

export const count = (number, one, many = `${one}s`) => `${whole(number)} ${number === 1 ? one : many}`;

export function size(bytes) {
  const step = Math.min(4, Math.floor(Math.log2(bytes || 1) / 10));
  return step ? `${short(bytes / 1024 ** step)} ${' KMGT'[step]}iB` : `${whole(bytes)} B`;
}

const UNITS = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];

export function duration(seconds) {
  if (seconds < 1) return `${short(Number((1000 * seconds).toPrecision(2)))} ms`;
  if (seconds < 60) return `${short(seconds)} s`;
  const [[large, name], [small, restName]] = UNITS.filter(([length]) => length <= seconds);
  const rest = Math.floor(seconds % large / small);
  return `${whole(Math.floor(seconds / large))} ${name}${rest ? ` ${rest} ${restName}` : ''}`;
}
