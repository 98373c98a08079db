using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

/// <summary>A fake log with a configurable amount of free space, which records its calls.</summary>
internal sealed class FreeSpaceLog : ILogStorage
{
    public List<string> Calls { get; } = [];

    /// <summary>The commit index of each accepted write.</summary>
    public List<long> Committed { get; } = [];

    public long FreeSpace { get; set; } = long.MaxValue / 2;

    public long FreeBytes
    {
        get
        {
            FreeSpaceChecks++;
            return IsBoundless ? long.MaxValue : FreeSpace;
        }
    }

    /// <summary>The number of times that <see cref="FreeBytes"/> was read.</summary>
    public int FreeSpaceChecks { get; private set; }

    /// <summary>Whether the log is unable to measure its free space.</summary>
    public bool IsBoundless { get; set; }

    public long SpaceFreedByDrop { get; set; }

    public long SpaceFreedByCut { get; set; }

    public long ReservedSpace { get; set; }

    public bool RejectsDrops { get; set; }

    public bool RejectsCuts { get; set; }

    public bool RejectsFinish { get; set; }

    public long LargestWrite { get; private set; }

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => new(default, LogPosition.Origin, IsNew: true, TornBytes: 0);

    public void GiveBack() => (FreeSpace, ReservedSpace) = (FreeSpace + ReservedSpace, 0);

    public void Write(PersistBatch batch)
    {
        long bytes = batch.Fills.Sum(fill => (long)fill.Size);
        foreach (ref readonly Entry entry in batch.Entries) bytes += entry.Size;
        if (bytes > FreeSpace || (batch.DropBefore is not null && RejectsDrops)) throw new DiskFullException("no room");
        if (batch.TruncateFrom is not null && RejectsCuts) throw new DiskFullException("no room");
        LargestWrite = Math.Max(LargestWrite, bytes);
        FreeSpace -= bytes;
        if (batch.DropBefore is not null) FreeSpace += SpaceFreedByDrop;
        if (batch.TruncateFrom is not null) FreeSpace += SpaceFreedByCut;
        Committed.Add(batch.Committed);
        Calls.Add(string.Join(", ", DescribeContents(batch)));
    }

    public void Sync() => Calls.Add("sync");

    public void Finish() => Calls.Add(RejectsFinish ? throw new DiskFullException("no room") : "stop");

    public ScrubStep Scrub(int bytesMax) => new(bytesMax, EndsPass: false);

    public void Dispose()
    {
    }

    public static IEnumerable<string> DescribeContents(PersistBatch batch)
    {
        if (batch.DropBefore is { } before) yield return $"drop {before}";
        if (batch.HardState is { } hardState) yield return $"term {hardState.Term}";
        if (batch.Fills.Count > 0) yield return $"fill {batch.Fills[0].Index}..{batch.Fills[^1].Index}";
        if (batch.TruncateFrom is { } from) yield return $"cut {from}";
        if (batch.RestartsAfter > 0) yield return $"restart after {batch.RestartsAfter}";
        if (batch.EntryCount > 0) yield return $"{batch.Entries[0].Index}..{batch.Entries[^1].Index}";
        if (batch.Recovery is RecoveryReason.None) yield return "recovered";
    }
}
