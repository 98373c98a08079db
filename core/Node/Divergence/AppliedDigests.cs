namespace DEngine.Core.Divergence;

/// <summary>
/// The digests of what was applied up to each of the newest entries, and up to every so many entries before those: so that two replicas, one of which is far
/// ahead, have some index in common. Fixed memory.
/// </summary>
/// <param name="spacing">
/// The distance between the older ones, and the number of the newest; a power of two, 4 and up. There are a quarter as many older ones: with 1,024 they reach
/// back over 262,144 entries.
/// </param>
internal sealed class AppliedDigests(int spacing = AppliedDigests.DefaultSpacing)
{
    internal const int DefaultSpacing = 1024;

    private readonly ulong[] _recent = new ulong[spacing];
    private readonly ulong[] _spaced = new ulong[spacing / 4];

    /// <summary>The digests of entries up to this index are no longer known: the entries are in a snapshot.</summary>
    private long _base;

    /// <summary>The newest; the chain's beginning before the first entry.</summary>
    internal ulong Newest { get; private set; }

    /// <summary>Index of the newest.</summary>
    internal long LastIndex { get; private set; }

    internal void Add(ulong digest)
    {
        LastIndex++;
        Newest = digest;
        long slot = LastIndex & (spacing - 1);
        _recent[slot] = digest;
        if (slot == 0) _spaced[LastIndex / spacing % _spaced.Length] = digest;
    }

    /// <summary>Begins anew behind a snapshot.</summary>
    internal void Restart(long index, ulong digest)
    {
        _base = LastIndex = index - 1;
        Add(digest);
    }

    /// <summary>False when it was too long ago, before the snapshot that this node has begun with, or is still to come.</summary>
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
