using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Writes;

/// <summary>On a leader without peers, makes a write wait until the values that it reads are in memory. See <see cref="ValueGate"/>.</summary>
internal sealed class ValueCheck(
    RaftNode raft, Applier applier, ServingCondition condition, PendingWriteTracker ledger, StoreMaintenance? store, PageManager? pages) : IWriteCheck
{
    /// <summary>Whether checking the first queued write again would have no effect.</summary>
    public bool IsClosed => Gate?.IsClosed(IsStoreSettled) == true;

    /// <summary>Whether the first queued write is waiting for the entries before it to be applied.</summary>
    public bool WaitsForLog => pages?.Gate.Wait == GateWait.ForLog;

    /// <summary>
    /// The gate, or null if writes do not have to pass it, because a peer could supply a lost value or because this node is not accepting writes into its log.
    /// </summary>
    private ValueGate? Gate => raft.IsLeader && !condition.IsStopping && pages is { HasPeers: false } ? pages.Gate : null;

    /// <summary>Whether no entry in this leader's log will change a key.</summary>
    private bool IsStoreSettled => ledger.ProposedCount == 0 && store!.HasCaughtUp(applier.Applied);

    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        if (write.Command.Kind != EntryKind.Command || Gate is not { } gate) return default;
        GateResult result = gate.Check(write.Command.Payload.Span, IsStoreSettled);
        return new WriteCheckResult(result.Rejection, result.Wait, new WriteCost(Values: result.Values));
    }

    /// <summary>Called when the first queued write has to wait. The values of the writes after it are read along with its own.</summary>
    public void OnWaiting(GateWait wait, IEnumerable<Write> line, TimeSpan now) =>
        Gate!.Close(wait, line.Select(static write => new Entry(default, write.Command.Kind, write.Command.Payload)), now);

    /// <summary>Called when the first write has left the queue.</summary>
    public void OnDecided() => pages?.Gate.Open();

    /// <summary>
    /// Holds the values of a proposed write until its entry is applied.
    /// The gate keeps them, and not the <see cref="PendingWriteTracker"/>, because the entry must be applied even if its leader loses its term in the meantime.
    /// </summary>
    public void OnProposed(long index, in WriteCost cost)
    {
        if (cost.Values is { } values) pages!.Gate.Hold(index, values);
    }
}
