namespace DEngine.Store.Browsing;

/// <summary>A part of a list.</summary>
/// <param name="Rows">In the list's order.</param>
/// <param name="Next">The first row of the next part; null: there is none.</param>
internal sealed record Listing<TRow>(IReadOnlyList<TRow> Rows, TRow? Next)
    where TRow : class;

/// <summary>Keys from a start up to an end. An empty end is no bound.</summary>
internal sealed record KeyInterval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End);

/// <summary>A key, or without a version a folder: the keys that begin with it.</summary>
internal sealed record KeyRow(ReadOnlyMemory<byte> Key, VersionRow? Current);

/// <summary>One change of a key. A deletion has version 0. The value may be only the beginning of its bytes.</summary>
internal sealed record VersionRow(long Revision, long Version, string? Lease, long Bytes, ReadOnlyMemory<byte> Value);

/// <summary>A lease with its first keys. The id is text, because JavaScript's numbers are too short for it.</summary>
internal sealed record LeaseRow(string Id, double TtlSecs, double GrantedTtlSecs, int KeyCount, IReadOnlyList<byte[]> Keys);

/// <summary>A lock or an election, with the key of its holder.</summary>
internal sealed record LockRow(ReadOnlyMemory<byte> Name, KeyRow Holder, long FencingNumber, double TtlSecs, double GrantedTtlSecs, int Waiting);
