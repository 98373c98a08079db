using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Limits how long a replica waits to confirm the steps that another build has executed (U18). It first waits for the other voters to agree on a hash, and then
/// for a peer's state. It halts only if neither arrives, so a rolling update reports no halt. A provisional replica waits in the same way, but serves
/// queries until it gives up on the hash.
/// </summary>
internal sealed class ConfirmationWait(
    Replica replica, StateMachineSet set, StateTransfer transfer, RaftNode raft, NodeOptions options, Predicate<NodeId> isConnected)
{
    /// <summary>A rate of hashing that even a slow voter reaches.</summary>
    private const double HashedBytesPerSecond = 2 << 20;

    /// <summary>A transfer gives up on a silent peer after three election timeouts, so this is enough to get past two such peers.</summary>
    private const int TimeoutsForPeers = 8;

    private (long Index, bool IsForHash) _awaited;
    private TimeSpan _since;
    private TimeSpan? _provisionalSince;

    private TimeSpan ComparisonTime => (3 * options.DigestInterval) + options.Raft.ElectionTimeoutMax;

    /// <summary>Whether the replica is provisional, and there is no other leader with the build in effect, whose hashes would keep arriving.</summary>
    private bool IsLeftProvisional => replica is { IsRunning: true, IsProvisional: true, IsDisputed: false } && !raft.Leader.IsNone
        && (raft.IsLeader || set.Registry.BuildOf(replica.Name, raft.Leader) != replica.BuildInEffect || replica.Record.Halts.ContainsKey(raft.Leader.Value));

    private bool HasPeer => set.Registry.Announcements.Keys.Any(node => node != set.Node.Value && !replica.Record.Halts.ContainsKey(node));

    /// <summary>Call it only after the node has applied the announcement of its own startup, so that the journal has all earlier hashes.</summary>
    public void Tick(TimeSpan now)
    {
        if (!IsLeftProvisional || replica.IsBusy || replica.Backlog is { IsStalled: true }) _provisionalSince = null;
        else if (now - (_provisionalSince ??= now) > ComparisonTime) replica.StopUnconfirmed();

        (long Index, bool IsForHash) awaited = replica.IndexAwaitingHash is > 0 and var index ? (index, true)
            : (replica is { WantsPeerState: true, Fault: null } ? replica.UnconfirmedIndex : 0, false);
        if (awaited != _awaited) (_awaited, _since) = (awaited, now);
        if (awaited.Index == 0) return;
        if (awaited.IsForHash)
        {
            if (now - _since < HashTimeoutFor(awaited.Index)) return;
            replica.StopUnconfirmed();
            return;
        }

        if (transfer.LastChunkAt > _since) _since = transfer.LastChunkAt;

        // No peer offers its state during a dispute, and the leader's build prevails only once this voter has reported a halt.
        if (!HasPeer || replica.IsDisputed || now - _since > TimeoutsForPeers * options.Raft.ElectionTimeoutMax)
            replica.Halt(MachineFault.UnconfirmedAt(awaited.Index));
    }

    /// <summary>
    /// Allows time for hashing a large state only if a majority can be doing that. A voter that has changed its build since the step may be waiting too.
    /// </summary>
    private TimeSpan HashTimeoutFor(long index)
    {
        if (!CanOthersAgree(static _ => true)) return TimeSpan.Zero;
        bool areOthersHashing = CanOthersAgree(voter => isConnected(voter) && set.BuildIndexOf(voter, replica.Name) < index);
        long bytes = areOthersHashing ? replica.Code?.Bytes ?? 0 : 0;
        return ComparisonTime + TimeSpan.FromSeconds(bytes / HashedBytesPerSecond);
    }

    private bool CanOthersAgree(Predicate<NodeId> isAvailable) => replica.CanAgreeOnHash(voter => voter != set.Node && isAvailable(voter));
}
