using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// The configurations in a log that may still be needed: the one at the newest snapshot, and those in all later entries. The last one is in effect as soon as
/// its entry is in the log, whether it is committed or not (paper §6). Truncating that entry rolls the configuration back (Z2).
/// </summary>
internal sealed class MembershipHistory
{
    private readonly List<(long Index, Membership Membership)> _entries = [];

    /// <param name="index">The index at which the snapshot ends, or 0 if there is no snapshot.</param>
    /// <param name="membership">The configuration in effect at that index.</param>
    public MembershipHistory(long index, Membership membership) => Restart(index, membership);

    /// <summary>The latest configuration. It is cached, because it is read many times in each pass.</summary>
    public Membership Current { get; private set; }

    /// <summary>The index of the entry that contains the current configuration, or the snapshot's index, or 0.</summary>
    public long CurrentIndex => _entries[^1].Index;

    /// <summary>Whether earlier configurations existed before the first one here, and a snapshot has replaced them.</summary>
    public bool IsCut => _entries[0].Index > 0;

    /// <summary>Returns the configuration that was in effect at an index. The index must not be before the end of the newest snapshot.</summary>
    public Membership At(long index)
    {
        for (int i = _entries.Count - 1; i > 0; i--)
        {
            if (_entries[i].Index <= index) return _entries[i].Membership;
        }

        return _entries[0].Membership;
    }

    /// <summary>Whether something is true of the configuration in effect at an index, or of one that follows it in the log.</summary>
    public bool IsAnyFrom(long index, Func<Membership, bool> predicate)
    {
        for (int i = _entries.Count - 1; i >= 0; i--)
        {
            if (predicate(_entries[i].Membership)) return true;
            if (_entries[i].Index <= index) return false;
        }

        return false;
    }

    public void Append(in Entry entry)
    {
        Invariant.Holds(entry.Index > CurrentIndex, "configurations are appended in order (Z2)", entry.Index, CurrentIndex);
        Membership? membership = MembershipFormat.TryRead(entry.Payload.Span);
        if (membership is null) Invariant.Broken($"entry {entry.Position} does not contain a valid configuration");
        else _entries.Add((entry.Index, Current = membership));
    }

    /// <summary>
    /// Drops the configurations at or after the index from which the log was truncated. Returns true if that removed the current configuration.
    /// </summary>
    public bool TruncateFrom(long index)
    {
        int before = _entries.Count;
        while (_entries.Count > 1 && CurrentIndex >= index) _entries.RemoveAt(_entries.Count - 1);
        Current = _entries[^1].Membership;
        return _entries.Count < before;
    }

    /// <summary>Drops the configurations that precede the one in effect at the index where a snapshot ends.</summary>
    public void ForgetBefore(long index)
    {
        while (_entries.Count > 1 && _entries[1].Index <= index) _entries.RemoveAt(0);
    }

    /// <summary>Discards all configurations and starts again from the given one, because the log restarts after a snapshot.</summary>
    [MemberNotNull(nameof(Current))]
    public void Restart(long index, Membership membership)
    {
        _entries.Clear();
        _entries.Add((index, Current = membership));
    }
}
