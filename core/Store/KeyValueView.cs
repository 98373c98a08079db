using System.Diagnostics.CodeAnalysis;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A consistent view of the whole store as of one applied index, which later writes do not change. Any thread may read it. A read takes no lock, and allocates
/// only the records that it returns. Holding a view keeps its versions in memory.
/// </summary>
internal readonly struct KeyValueView
{
    private readonly PublishedRoot? _root;

    internal KeyValueView(PublishedRoot root) => _root = root;

    /// <summary>Gets the index of the last entry that the view includes, or 0 if no entry has been applied.</summary>
    public long AppliedIndex => Root.AppliedIndex;

    /// <summary>Gets the number of keys.</summary>
    public long Count => Root.Count;

    private PublishedRoot Root => _root ?? PublishedRoot.Initial;

    /// <summary>Looks up one key.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record) => (record = Root.Find(key)) is not null;

    /// <summary>Adds to <paramref name="output"/>, in ascending order of key (unsigned bytes), the records whose key begins with a prefix.</summary>
    /// <param name="prefix">The key prefix, or empty for all keys.</param>
    /// <param name="after">
    /// Only keys greater than this one are returned. Pass an empty span to start at the beginning, or the last key of the previous page to continue a scan.
    /// </param>
    /// <param name="limit">The maximum number of records to add, which must not be negative.</param>
    /// <param name="output">The list that receives the records. It is not cleared first.</param>
    /// <returns>True if the limit excluded at least one more record.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The limit is negative.</exception>
    public bool Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, IList<KeyValueRecord> output)
    {
        return Root.Scan(prefix, after, limit, long.MaxValue, output).HasMore;
    }
}
