using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>What a node has meant by a batch, and how much of it a log has been given.</summary>
/// <param name="batch">Which.</param>
/// <param name="before">The node's log before it.</param>
internal sealed class SubmittedBatch(PersistBatch batch, LogLink before)
{
    public PersistBatch Batch => batch;

    public LogLink Before { get; } = before;

    /// <summary>The node's log after it.</summary>
    public LogLink After { get; set; } = before;

    /// <summary>Where that log begins.</summary>
    public long First { get; set; }

    public long Ticket { get; set; }

    /// <summary>The node's term after it.</summary>
    public long Term { get; set; }

    public HardState? HardState { get; set; }

    public long? DropBefore { get; set; }

    public long? TruncateFrom { get; set; }

    public long RestartsBehind { get; set; }

    public RecoveryReason? Recovery { get; set; }

    public long Committed { get; set; }

    public long FilledThrough { get; set; }

    public (long LeavesFree, long FullBelow, bool IsBesideSnapshot) Room { get; set; }

    /// <summary>What closes a gap, and then what is appended.</summary>
    public Entry[] Entries { get; set; } = [];

    /// <summary>So many of <see cref="Entries"/> close a gap.</summary>
    public int Fills { get; set; }

    /// <summary>So many of <see cref="Entries"/> are on disk.</summary>
    public int Written { get; set; }

    /// <summary>Its truncation has been written ahead of it.</summary>
    public bool IsCut { get; set; }

    /// <summary>From here on it may change the log on disk.</summary>
    public long Lowest =>
        Math.Min(IsCut ? long.MaxValue : TruncateFrom ?? long.MaxValue, Entries.Length > 0 ? Entries.Min(entry => entry.Index) : long.MaxValue);

    /// <summary>Its next write: all of it if that fits; else as much as fits, and one entry at least, of the fills or of the others.</summary>
    public (int Count, long Bytes, bool HasCommands) Next(long bytesMax)
    {
        bool fits = Entries.Sum(entry => entry.Size) <= bytesMax;
        int end = !fits && Written < Fills ? Fills : Entries.Length;
        (int Count, long Bytes, bool HasCommands) next = default;
        for (int at = Written; at < end && (at == Written || next.Bytes + Entries[at].Size <= bytesMax); at++)
        {
            bool isCommand = at >= Fills && Entries[at].Kind is EntryKind.Command or EntryKind.RegisterSession;
            next = (next.Count + 1, next.Bytes + Entries[at].Size, next.HasCommands || isCommand);
        }

        return next;
    }
}
