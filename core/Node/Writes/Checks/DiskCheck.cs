using DEngine.Core.DiskSpace;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>Rejects new data when a disk is nearly full, and reserves the remaining space for writes that free space. See <see cref="DiskFloors"/>.</summary>
internal sealed class DiskCheck(RaftNode raft, FreeSpace space, FullDisks peers, PendingWriteTracker ledger, bool hasStore, MachineManager? machines)
    : IWriteCheck
{
    /// <summary>Checks a write against the free space. The command is parsed only when the disk is nearly full, which keeps a normal put cheap.</summary>
    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        // A database's command is written three times: to the Raft log, to the database's own log, and to its main file.
        long growthBytes = Math.Max(ledger.Bytes * (space.HasDeferredWrites ? 3 : 1), space.BytesReservedForTruncations() + write.Bytes);
        if (!space.BlocksGrowth(growthBytes)) return default;
        NodeId full = space.IsOwnDiskFull(growthBytes) ? raft.Id : peers.FullVoter;
        if (space.BlocksDeletions(ledger.Bytes, now) || !hasStore)
            return new Rejection(CommandStatus.StorageFull, RejectionCause.DiskExhausted) { Node = full };
        return AddsData(write.Command) ? new Rejection(CommandStatus.StorageFull, RejectionCause.DiskFull) { Node = full } : null;
    }

    /// <summary>
    /// Returns true if a batch adds data. A follower distinguishes new data from deletions exactly as its leader does, because an admitted deletion could
    /// otherwise wait in the queue of a full log.
    /// </summary>
    public bool AddsData(PersistBatch batch)
    {
        foreach (ref readonly Entry entry in batch.Entries)
        {
            if (AddsData(new UnwrappedCommand(entry))) return true;
        }

        return false;
    }

    private bool AddsData(in UnwrappedCommand command) =>
        DiskGrowth.IsCausedBy(command) && !(command.HasEnvelope && machines is not null && machines.FreesSpace(command.Classified));
}
