namespace DEngine.Protocol.KeyValue;

/// <summary>A placeholder for the entries of a page, which stay in the view that served the query. It is not sent on the wire.</summary>
/// <param name="Query">The query for the page. It specifies its revision explicitly, and owns its keys.</param>
/// <param name="Count">The number of entries, at least 1.</param>
/// <param name="Bytes">The size of the entries, as counted toward a page's limit.</param>
internal sealed record UnreadPage(RangeQuery Query, int Count, long Bytes);
