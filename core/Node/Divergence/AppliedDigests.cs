namespace DEngine.Core.Divergence;

/// <summary>
/// Remembers the applied digest at each of the newest entries, and at regular intervals before those, so that two replicas have an index in common even if one
/// is far ahead. It uses a fixed amount of memory.
/// </summary>
/// <param name="spacing">
/// The distance between the older digests, which is also the number of recent ones. It must be a power of two, and at least 4. There are a quarter as many
/// older digests, so with a spacing of 1,024, they cover 262,144 entries.
/// </param>
internal sealed class AppliedDigests(int spacing = AppliedDigests.DefaultSpacing)
{
    internal const int DefaultSpacing = 1024;

    private readonly ulong[] _recent = new ulong[spacing];
    private readonly ulong[] _spaced = new ulong[spacing / 4];

    /// <summary>The digests up to this index are not known, because those entries are in a snapshot.</summary>
    private long _base;

    /// <summary>The newest digest, or the initial value of the chain before the first entry.</summary>
    internal ulong Newest { get; private set; }

    /// <summary>The index of the newest digest.</summary>
    internal long LastIndex { get; private set; }

    internal void Add(ulong digest)
    {
        LastIndex++;
        Newest = digest;
        long slot = LastIndex & (spacing - 1);
        _recent[slot] = digest;
        if (slot == 0) _spaced[LastIndex / spacing % _spaced.Length] = digest;
    }

    /// <summary>Restarts the sequence from a snapshot's index and digest.</summary>
    internal void Restart(long index, ulong digest)
    {
        _base = LastIndex = index - 1;
        Add(digest);
    }

    /// <summary>
    /// Gets the digest at an index. Returns false if the index is too old, precedes the snapshot that this node started from, or has not been applied yet.
    /// </summary>
    internal bool TryGet(long index, out ulong digest)
    {
        digest = 0;
        if (index <= _base || index > LastIndex) return false;
        if (index > LastIndex - spacing)
        {
            digest = _recent[index % spacing];
            return true;
        }

        if (index % spacing != 0 || index <= LastIndex - ((long)spacing * _spaced.Length)) return false;
        digest = _spaced[index / spacing % _spaced.Length];
        return true;
    }
}
