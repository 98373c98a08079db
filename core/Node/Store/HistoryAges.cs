using System.Buffers;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Nodes;

/// <summary>
/// Tracks the age of the store's revisions in cluster time. At startup, the ages are recovered from the checkpoint and the entries after it. Revisions that
/// arrive in a full snapshot count as created at the snapshot's end, so no revision is considered older than it is.
/// </summary>
internal sealed class HistoryAges(TimeSpan ageMax, TimeSpan spacing)
{
    /// <summary>Keeps a checkpoint small, however long history is kept.</summary>
    private const int MarksMax = 4096;

    private readonly TimeSpan _spacing = TimeSpan.FromTicks(Math.Max(spacing.Ticks, ageMax.Ticks / MarksMax));

    /// <summary>
    /// Pairs of a time and the revision that the store had reached by then, oldest first. The revisions within one spacing interval share a mark, which has the
    /// latest time.
    /// </summary>
    private readonly Queue<(TimeSpan At, long Revision)> _marks = new();
    private (TimeSpan At, long Revision) _open;
    private TimeSpan _openedAt;
    private long _agedRevision;

    /// <summary>The encoding of unknown ages, for a checkpoint that is created from a full snapshot or by a tool.</summary>
    public static byte[] Unknown => new HistoryAges(TimeSpan.Zero, TimeSpan.Zero).ToBytes();

    /// <summary>Whether some change has not reached the maximum age yet.</summary>
    public bool IsAging => _open.Revision > _agedRevision;

    /// <summary>Records the store's revision after an entry or a snapshot has been applied.</summary>
    public void OnApplied(long revision, TimeSpan time)
    {
        if (revision <= _open.Revision || ageMax == TimeSpan.Zero) return;
        if (time - _openedAt >= _spacing)
        {
            if (IsAging) _marks.Enqueue(_open);
            _openedAt = time;
        }

        _open = (time, revision);
    }

    /// <summary>Returns the newest revision that has reached the maximum age, or is already compacted.</summary>
    public long AgedRevision(long compactRevision, TimeSpan time)
    {
        while (_marks.TryPeek(out (TimeSpan At, long Revision) oldest) && HasAged(oldest)) _agedRevision = _marks.Dequeue().Revision;
        if (HasAged(_open)) _agedRevision = _open.Revision;
        return _agedRevision;

        bool HasAged((TimeSpan At, long Revision) mark) => time - mark.At >= ageMax || mark.Revision <= compactRevision;
    }

    /// <summary>Serializes the ages for a checkpoint.</summary>
    public byte[] ToBytes()
    {
        var bytes = new ArrayBufferWriter<byte>();
        var fields = new FieldWriter(bytes);
        fields.Number(0).Number(_agedRevision);
        foreach ((TimeSpan at, long revision) in _marks.Append(_open)) fields.Number(at.Ticks / TimeSpan.TicksPerMillisecond).Number(revision);
        return bytes.WrittenSpan.ToArray();
    }

    public void Restore(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        while (!fields.IsAtEnd)
        {
            TimeSpan at = TimeSpan.FromMilliseconds(fields.Number());
            OnApplied(fields.Number(), at);
        }
    }
}
