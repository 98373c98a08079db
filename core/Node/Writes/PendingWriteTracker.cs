using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// Counts the writes that this node has accepted and not yet responded to, and their costs. A write is counted when it arrives, whether it is then queued,
/// forwarded to the leader or proposed. The checks evaluate the next write against these totals.
/// </summary>
internal sealed class PendingWriteTracker(NodeOptions options)
{
    private readonly Dictionary<MachineCost, int> _countsByMachine = [];

    /// <summary>The number of writes, which never exceeds <see cref="NodeOptions.PendingWritesMax"/> plus the reserve for renewals (S3).</summary>
    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The number of counted writes that are in the log.</summary>
    public int ProposedCount { get; private set; }

    /// <summary>The sum of <see cref="WriteCost.Growth"/>.</summary>
    public StoreSize Growth { get; private set; }

    /// <summary>The sum of <see cref="WriteCost.DeletionBytes"/>.</summary>
    public long DeletionBytes { get; private set; }

    /// <summary>The number of commands that the writes in the log have for a state machine.</summary>
    public int CountFor(MachineCost machine) => _countsByMachine.GetValueOrDefault(machine);

    /// <returns>False if there is no capacity for the write.</returns>
    public bool TryEnter(in Write write)
    {
        bool IsFull(int bytes, bool isRenewal) => RenewalReserve.IsFull(Count, Bytes, options.PendingWritesMax, options.PendingWriteBytesMax, bytes, isRenewal);
        if (IsFull(write.Bytes, isRenewal: false) && IsFull(write.Bytes, RenewalReserve.IsFor(write.Command.Marked))) return false;
        (Count, Bytes) = (Count + 1, Bytes + write.Bytes);
        return true;
    }

    /// <summary>Removes a write that is about to get its response.</summary>
    public void Remove(int bytes)
    {
        (Count, Bytes) = (Count - 1, Bytes - bytes);
        Invariant.Holds(Count >= ProposedCount, "a pending write is removed once, and after its cost is released (S3)", Count, ProposedCount);
        Invariant.Holds(Count == 0 ? Bytes == 0 : Bytes >= 0, "removing a pending write subtracts the bytes that it added (S3)", Count, Bytes);
    }

    /// <summary>Adds the cost of a write that has been proposed.</summary>
    public void Charge(in WriteCost cost)
    {
        Invariant.Holds(ProposedCount < Count, "a proposed write is tracked as pending", ProposedCount, Count);
        (ProposedCount, Growth, DeletionBytes) = (ProposedCount + 1, Growth + cost.Growth, DeletionBytes + cost.DeletionBytes);
        if (cost.Machine is { } machine) _countsByMachine[machine] = CountFor(machine) + cost.Commands;
    }

    /// <summary>Releases the cost of a proposed write whose entry has been applied, or whose term has ended.</summary>
    public void Release(in WriteCost cost)
    {
        (ProposedCount, Growth, DeletionBytes) = (ProposedCount - 1, Growth - cost.Growth, DeletionBytes - cost.DeletionBytes);
        int commandsLeft = cost.Machine is { } machine ? _countsByMachine[machine] -= cost.Commands : 0;
        bool isSettled = ProposedCount == 0 && Growth == default && DeletionBytes == 0 && commandsLeft == 0;
        Invariant.Holds(ProposedCount > 0 || isSettled, "no cost is left when no write is proposed (S5)", Growth, DeletionBytes);
    }
}
