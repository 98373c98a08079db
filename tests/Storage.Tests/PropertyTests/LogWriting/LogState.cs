using DEngine.Core.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>
/// The content of a log after a record, according to docs/internals/wal-format.md. It follows from everything that was ever written, whichever
/// segments still exist.
/// </summary>
internal sealed record LogState
{
    public HardState Vote { get; init; }

    /// <summary>The index of the first entry, or the index that it would have if the log is empty.</summary>
    public long First { get; init; } = 1;

    public JournalRecord[] Entries { get; init; } = [];

    /// <summary>An entry that was lost to corruption and all entries after it, or null if there is none or they have been replaced.</summary>
    public JournalRecord[]? Gap { get; init; }

    /// <summary>Whether the gap is repaired, but the end of the recovery is not written yet.</summary>
    public bool IsHalfFilled { get; init; }

    /// <summary>The index before which a snapshot covers all entries.</summary>
    public long CoveredBefore { get; init; } = 1;

    public long FirstSegment { get; init; } = 1;

    public RecoveryReason Recovery { get; init; }

    /// <summary>The boot ID, or 0 if entries are synced before they are acknowledged.</summary>
    public long BootId { get; init; }

    public long Last => First + Entries.Length - 1;

    public long Next => Math.Max(Last + 1, CoveredBefore);

    public LogState After(JournalRecord record) => record.Role switch
    {
        JournalRole.Header => record.Segment == 1 ? this with { BootId = BitConverter.ToInt64(record.Bytes, 64) } : this,
        JournalRole.Entry when record.Index <= Last + 1 && record.Index >= First => this with { Entries = [.. Before(record.Index), record], Gap = null },
        JournalRole.Vote => this with { Vote = new HardState(record.Term, new NodeId((uint)record.Index)) },
        JournalRole.Cut => this with
        {
            First = Math.Min(First, record.Index),
            Entries = Before(record.Index),
            Gap = null,
            CoveredBefore = record.Term > 0 ? record.Term + 1 : CoveredBefore,
        },
        JournalRole.Restart => this with { First = record.Index, Entries = [record], Gap = null, CoveredBefore = record.Index },
        JournalRole.Drop => this with
        {
            First = Math.Max(First, record.Index),
            Entries = Array.FindAll(Entries, entry => entry.Index >= record.Index),
            CoveredBefore = Math.Max(CoveredBefore, record.Index),
            FirstSegment = record.Term,
        },
        JournalRole.Life => this with
        {
            BootId = record.Index,
            Recovery = (RecoveryReason)record.Term,
            Gap = record.EndsRecovery ? null : Gap,
            IsHalfFilled = false,
        },
        JournalRole.Fill when Gap is not null => this with { Entries = [.. Entries, record, .. Gap[1..]], Gap = null, IsHalfFilled = true },
        _ => throw new XunitException($"a log with entries {First} to {Last} writes {record}"),
    };

    public JournalRecord[] Before(long index) => Entries[..(int)Math.Clamp(index - First, 0, Entries.Length)];
}
