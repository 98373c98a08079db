using System.Buffers;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Nodes;

/// <summary>
/// How old the store's revisions are, by the cluster's time. A start learns that again from its checkpoint and from the entries behind it. What comes in a
/// whole snapshot counts as made at its end, so nothing is taken for older than it is.
/// </summary>
internal sealed class HistoryAges(TimeSpan ageMax, TimeSpan spacing)
{
    /// <summary>Keeps a checkpoint small, however long history is kept.</summary>
    private const int MarksMax = 4096;

    private readonly TimeSpan _spacing = TimeSpan.FromTicks(Math.Max(spacing.Ticks, ageMax.Ticks / MarksMax));

    /// <summary>By each time the store had reached the revision; oldest first. Those of one spacing share a mark, with the latest time.</summary>
    private readonly Queue<(TimeSpan At, long Revision)> _marks = new();
    private (TimeSpan At, long Revision) _open;
    private TimeSpan _openedAt;
    private long _agedRevision;

    /// <summary>For a checkpoint that is made from a whole snapshot, or by a tool.</summary>
    public static byte[] Unknown => new HistoryAges(TimeSpan.Zero, TimeSpan.Zero).ToBytes();

    /// <summary>Some change is still to come of age.</summary>
    public bool IsAging => _open.Revision > _agedRevision;

    /// <summary>After an entry or a snapshot.</summary>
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

    /// <summary>The newest revision that has come of age, or is compacted anyway.</summary>
    public long AgedRevision(long compactRevision, TimeSpan time)
    {
        while (_marks.TryPeek(out (TimeSpan At, long Revision) oldest) && HasAged(oldest)) _agedRevision = _marks.Dequeue().Revision;
        if (HasAged(_open)) _agedRevision = _open.Revision;
        return _agedRevision;

        bool HasAged((TimeSpan At, long Revision) mark) => time - mark.At >= ageMax || mark.Revision <= compactRevision;
    }

    /// <summary>For a checkpoint.</summary>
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
