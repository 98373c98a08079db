namespace DEngine.Store.Browsing;

/// <summary>One page of a list.</summary>
/// <param name="Rows">The rows, in the list's order.</param>
/// <param name="Next">The first row of the next page, or null if this is the last page.</param>
internal sealed record Listing<TRow>(IReadOnlyList<TRow> Rows, TRow? Next)
    where TRow : class
{
    public Listing<TRow> Select(Func<TRow, TRow> change) => new([.. Rows.Select(change)], Next is null ? null : change(Next));
}

/// <summary>A range of keys. An empty end means that there is no upper bound.</summary>
internal sealed record KeyInterval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End);

/// <summary>A key or, if there is no version, a folder, which stands for the keys that begin with it.</summary>
internal sealed record KeyRow(ReadOnlyMemory<byte> Key, VersionRow? Current)
{
    public KeyRow WithoutValue() => this with { Current = Current?.WithoutValue() };
}

/// <summary>One change of a key. A deletion has version 0. The value may be truncated.</summary>
internal sealed record VersionRow(long Revision, long Version, string? Lease, long Bytes, ReadOnlyMemory<byte> Value)
{
    public VersionRow WithoutValue() => this with { Value = default };
}

/// <summary>A lease with its first keys. The ID is a string, because JavaScript's numbers cannot represent it exactly.</summary>
internal sealed record LeaseRow(string Id, double TtlSecs, double GrantedTtlSecs, int KeyCount, IReadOnlyList<byte[]> Keys);

/// <summary>A lock or an election, with the key of its holder.</summary>
internal sealed record LockRow(ReadOnlyMemory<byte> Name, KeyRow Holder, long FencingNumber, double TtlSecs, double GrantedTtlSecs, int Waiting)
{
    public LockRow WithoutValue() => this with { Holder = Holder.WithoutValue() };
}
