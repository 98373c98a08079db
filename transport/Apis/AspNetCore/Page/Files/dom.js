// Builds and updates elements. A string always becomes a text node, never markup.

export const byId = id => document.getElementById(id);

const nodesOf = children => children.flat(Infinity)
  .filter(child => child || child === 0)
  .map(child => child instanceof Node ? child : document.createTextNode(child));

/** el('a.key.row', { href }, …children). The attributes are optional; null and false children are left out. */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = tag === 'svg' || tag === 'path' ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  element.classList.add(...classes);
  if (children[0]?.constructor === Object) {
    for (const [name, value] of Object.entries(children.shift())) element.setAttribute(name, value);
  }
  element.append(...nodesOf(children));
  return element;
}

/** Changes only what differs, so that focus, selection and scrolling outlast a refresh. */
export function show(parent, ...children) {
  const wanted = nodesOf(children);
  const present = [...parent.childNodes];
  wanted.forEach((node, at) => present[at] ? update(present[at], node) : parent.append(node));
  for (const node of present.slice(wanted.length)) node.remove();
}

function update(node, wanted) {
  if (node.isEqualNode(wanted)) return;
  if (node.nodeName !== wanted.nodeName || node instanceof Text) return node.replaceWith(wanted);
  for (const name of node.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) node.setAttribute(name, value);
  show(node, [...wanted.childNodes]);
}

export const table = (columns, rows) => el('table',
  el('thead', el('tr', columns.map(name => el('th', name)))),
  el('tbody', rows.map(cells => el('tr', cells.map((cell, at) => el('td', { 'data-label': columns[at] }, el('div', cell)))))));

/** A sentence with commands between backticks. */
export const prose = text => text.split('`').map((part, at) => at % 2 ? el('code', part) : part);

export const empty = text => el('p.empty', prose(text));
