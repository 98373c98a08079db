using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Prepares the state machines for a graceful stop, so that another build can start without a halt (U18). The effect of every applied command must be in a
/// snapshot, or be confirmed by a hash in the log. A sole voter logs a last hash. Any other node cannot count on a majority, so it writes a snapshot if a hash
/// is missing. A cluster that accepts edits always writes one, because an edit may change the effect of old commands.
/// </summary>
/// <param name="set">The node's state machines, which get no further commands from this node.</param>
/// <param name="raft">The node's protocol state.</param>
/// <param name="options">The node's options.</param>
/// <param name="isConnected">Tests whether a member is connected.</param>
internal sealed class StopPreparation(StateMachineSet set, RaftNode raft, NodeOptions options, Predicate<NodeId> isConnected)
{
    private readonly long _lastIndex = raft.Log.LastIndex;

    public bool HasRequestedSnapshot { get; private set; }

    public bool IsDone { get; private set; }

    private bool AcceptsEdits => set.DevelopmentDirectory is not null;

    private bool CanCommit => raft.IsLeader && raft.Membership.IsQuorum(voter => voter == raft.Id || isConnected(voter));

    /// <summary>Advances the preparation. Call it until <see cref="IsDone"/>, and only for a replay that may be saved.</summary>
    /// <param name="ledTerm">The last term in which this process was the leader, or 0 if it never was.</param>
    /// <param name="now">The current time.</param>
    public void Step(long ledTerm, TimeSpan now)
    {
        Replica[] running = Array.FindAll(set.Replicas.ToArray(), static replica => replica is { IsRunning: true, Record.IsUsed: true });
        if ((CanCommit && set.PublishedIndex < _lastIndex) || Array.Exists(running, static replica => !replica.IsVerified)) return;
        if (Array.Exists(running, NeedsLastHash)) return;
        IsDone = true;
        if (!options.Snapshots.IsEnabled) return;
        bool hasUncommitted = raft.Term == ledTerm && !CanCommit && raft.CommitIndex < raft.Log.LastIndex;
        set.AbandonedTerm = hasUncommitted && Array.Exists(running, static replica => replica.LoggedBuild != 0) ? ledTerm : null;
        if (set.AbandonedTerm is null && !Array.Exists(running, NeedsSnapshot)) return;
        foreach (Replica replica in running)
        {
            // The stop may be for a rollback, and the previous release might not be able to read this one's state.
            replica.KeepsSavedState = replica is { MayBeRolledBack: true, IsSavedByReference: false } && !LacksHash(replica);
            replica.WantsSnapshot = HasRequestedSnapshot = true;
        }

        // Callers must not wait for this node's snapshot.
        if (raft.IsLeader && raft.FindSuccessor(peer => isConnected(peer)) is { IsNone: false } successor) _ = raft.TransferLeadership(successor, now);
    }

    /// <summary>Returns whether a restart would execute a step that no hash confirms. The files of a durable state machine contain its steps already.</summary>
    private static bool LacksHash(Replica replica) =>
        !replica.IsSavedByReference && replica.History.StepsAfter(replica.HashedIndex).Any(step => replica.DependsOnBuild(step));

    private bool NeedsLastHash(Replica replica) =>
        CanCommit && set.Registry.Voters.Length == 1 && !(options.Snapshots.IsEnabled && IsAlwaysSaved(replica)) && LacksHash(replica);

    private bool NeedsSnapshot(Replica replica)
    {
        // A snapshot that was written during a halt contains an earlier state, and the commands to replay on it.
        long savedIndex = Math.Min(replica.LastGoodState?.Index ?? long.MaxValue, raft.Snapshot.Last.Index);
        return LacksHash(replica) || (IsAlwaysSaved(replica)
            && replica.History.StepsAfter(savedIndex).Any(static step => step.Kind is StepKind.Command or StepKind.Service));
    }

    /// <summary>The next version of a custom state machine may write its state in another format, and then cannot reproduce any hash in the log.</summary>
    private bool IsAlwaysSaved(Replica replica) => replica is { IsSavedByReference: false, MayBeRolledBack: false }
        && (AcceptsEdits || replica is { LoggedBuild: not 0, IsConfirmedByState: true, Code.Service: null });
}
