namespace DEngine.Protocol.KeyValue;

/// <summary>Stands for the entries of a page, which stay in the view that has answered the query. Not on the wire.</summary>
/// <param name="Query">Names its revision, and owns its keys.</param>
/// <param name="Count">Of the entries; 1 or more.</param>
/// <param name="Bytes">Of the entries, as a page counts them.</param>
internal sealed record UnreadPage(RangeQuery Query, int Count, long Bytes);
