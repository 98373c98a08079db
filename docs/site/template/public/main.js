// DocFX requires every word of a query, but its index omits words such as "a" and "the", so a phrase finds nothing.
// It has no search options, so this script adjusts the messages between the page and the search worker.

// Splits a query as the index splits pages. Without DocFX's "+" prefix the words are optional, and only affect the ranking.
const words = query => query.match(/\w([^\s.()-]*[\w*])?/g) ?? []
const escape = word => word.replace(/[:^~+\\]/g, '\\$&')

// The index ignores word order and "no". So a page moves up for each mention of the exact phrase, and the manual goes before the API reference.
function rankPhrase(hits) {
  const query = document.getElementById('search-query').value.trim().toLowerCase()
  if (!query.includes(' ')) return
  const mentions = hit => (hit.summary ?? '').toLowerCase().split(query).length - 1
  const ranks = new Map(hits.map((hit, index) => [hit, (index + 1) * (hit.href.startsWith('api/') ? 4 : 1) / (1 + mentions(hit) ** 2)]))
  hits.sort((a, b) => ranks.get(a) - ranks.get(b))
}

export default {
  start() {
    const post = Worker.prototype.postMessage
    Worker.prototype.postMessage = function (message, ...rest) {
      if (message?.init) {
        const show = this.onmessage
        this.onmessage = event => {
          rankPhrase(event.data.d ?? [])
          show(event)
        }
      }

      post.call(this, message?.q ? { q: words(message.q).map(escape).join(' ') } : message, ...rest)
    }
  },
}
