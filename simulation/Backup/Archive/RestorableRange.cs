using DEngine.Protocol.Archive;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>
/// The restore points that one full backup and the log files after it can restore. The checkers compute them independently of the engine's catalog.
/// </summary>
internal readonly record struct RestorableRange(ArchiveHistory History, long FirstIndex, ArchivePoint Last)
{
    public static List<RestorableRange> In(MemoryArchive archive)
    {
        ArchiveFile[] files = [.. archive.Files];
        return [.. files.Where(static file => file.Kind == ArchiveFileKind.Full)
            .Select(full => new RestorableRange(full.History, full.Last.Index, files.Aggregate(
            full.Last,
            (last, run) => run.Kind == ArchiveFileKind.Run && run.History == full.History && run.FirstIndex <= last.Index + 1 && run.Last.Index > last.Index
                ? run.Last
                : last)))];
    }

    public bool Contains(long index) => index >= FirstIndex && index <= Last.Index;

    /// <summary>
    /// Returns the index of this range's last point that is a state of <paramref name="branch"/>, or 0 if there is none. A branch is one version of the
    /// committed log, and an accepted data loss starts another.
    /// </summary>
    public long LastIndexOn(CommittedStates branch, CommittedBranches branches)
    {
        CommittedStates own = branches.Of(Last.Position);
        long index = Math.Min(Last.Index, branch.LastIndex);
        while (index >= FirstIndex && own != branch && own.PositionAt(index) != branch.PositionAt(index)) index--;
        return index >= FirstIndex ? index : 0;
    }
}
