using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Writes;

/// <summary>A lone leader lets a write wait until the values that it reads are in memory: see <see cref="ValueGate"/>.</summary>
internal sealed class ValueCheck(RaftNode raft, Applier applier, ServingCondition condition, WriteLedger ledger, StoreKeeper? store, PageKeeper? pages) : IWriteCheck
{
    /// <summary>Another look at the first write in line would be in vain.</summary>
    public bool IsClosed => Gate?.IsClosed(IsStoreSettled) == true;

    /// <summary>The first write in line waits until the entries before it are applied.</summary>
    public bool WaitsForLog => pages?.Gate.Wait == GateWait.ForLog;

    /// <summary>Null: no write has to pass it, because a peer could give a lost value back, or because nothing enters the log here.</summary>
    private ValueGate? Gate => raft.IsLeader && !condition.IsStopping && pages is { HasPeers: false } ? pages.Gate : null;

    /// <summary>No entry in this leader's log will change a key.</summary>
    private bool IsStoreSettled => ledger.ProposedCount == 0 && store!.HasCaughtUp(applier.Applied);

    public Verdict Judge(in Write write, TimeSpan now)
    {
        if (write.Command.Kind != EntryKind.Command || Gate is not { } gate) return default;
        GateVerdict verdict = gate.Judge(write.Command.Payload.Span, IsStoreSettled);
        return new Verdict(verdict.Refusal, verdict.Wait, new WriteCost(Values: verdict.Values));
    }

    /// <summary>The first write in line waits. The values of those behind it are read along with its own.</summary>
    public void OnWaiting(GateWait wait, IEnumerable<Write> line, TimeSpan now) =>
        Gate!.Close(wait, line.Select(static write => new Entry(default, write.Command.Kind, write.Command.Payload)), now);

    /// <summary>The first write has left the line.</summary>
    public void OnDecided() => pages?.Gate.Open();

    /// <summary>An entry must be applied even if its leader has lost its term meanwhile, so the gate keeps the values until then, and not the ledger.</summary>
    public void OnProposed(long index, in WriteCost cost)
    {
        if (cost.Values is { } values) pages!.Gate.Hold(index, values);
    }
}
