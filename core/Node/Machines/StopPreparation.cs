using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Prepares the state machines for a graceful stop, so that another build can start without a halt (U18). The effect of every applied command must be in a
/// snapshot, or be confirmed by a hash in the log. A sole voter logs a last hash. Any other node cannot count on a majority, so it writes a snapshot if a hash
/// is missing. A cluster that accepts edits always writes one, because an edit may change the effect of old commands. While builds are mixed, the node first
/// waits for the hash, because the other builds cannot agree on one without it.
/// <para>
/// Two kinds of state stay out of that snapshot. One is a disputed state, which a rollback must be able to replay. The other is that of a release that may
/// be rolled back, because the previous release might not be able to read it. Such a state is saved only if no hash exists or can follow.
/// </para>
/// </summary>
/// <param name="set">The node's state machines, which get no further commands from this node.</param>
/// <param name="raft">The node's protocol state.</param>
/// <param name="options">The node's options.</param>
/// <param name="isConnected">Tests whether a member is connected.</param>
internal sealed class StopPreparation(StateMachineSet set, RaftNode raft, NodeOptions options, Predicate<NodeId> isConnected)
{
    private readonly long _lastIndex = raft.Log.LastIndex;
    private TimeSpan _handOverAt;
    private TimeSpan? _hashDeadline;

    public bool HasRequestedSnapshot { get; private set; }

    public bool IsDone { get; private set; }

    /// <summary>Whether a transfer of leadership is in progress. The rest of the stop would neither wait for it, nor be able to begin another.</summary>
    public bool IsHandingOver => !raft.TransferTarget.IsNone && isConnected(raft.TransferTarget);

    private bool AcceptsEdits => set.DevelopmentDirectory is not null;

    private bool CanCommit => raft.IsLeader && raft.Membership.IsQuorum(IsUp);

    /// <summary>Returns a number that changes while the preparation waits for a hash and the node is computing one.</summary>
    public static long HashProgressOf(MachineManager machines) =>
        machines.WantsSnapshot ? 0 : machines.Set.Replicas.ToArray().Sum(static replica => (replica.Job as MachineJob.Read)?.Bytes ?? 0);

    /// <summary>
    /// Transfers leadership as soon as the accepted commands are applied, because this node rejects further ones. Call it throughout the stop, in which the
    /// node can be elected again.
    /// </summary>
    public void HandOver(TimeSpan now)
    {
        if (!CanCommit || set.PublishedIndex < _lastIndex || now < _handOverAt) return;

        // The pause keeps nodes that stop together from passing leadership around.
        if (raft.FindSuccessor(peer => isConnected(peer)) is { IsNone: false } successor && raft.TransferLeadership(successor, now))
            _handOverAt = now + (2 * options.Raft.ElectionTimeoutMax);
    }

    /// <summary>Returns whether members with another build still need this node's hash to confirm the commands that it has applied.</summary>
    public bool IsNeededByOtherBuilds(Replica replica) =>
        replica.HashedIndex < Math.Min(replica.BuildDependentIndex, _lastIndex) && !replica.IsProvisional && set.Registry.AreBuildsMixed(replica.Name);

    /// <summary>Advances the preparation. Call it until <see cref="IsDone"/>, and only for a replay that may be saved.</summary>
    /// <param name="ledTerm">The last term in which this process was the leader, or 0 if it never was.</param>
    /// <param name="now">The current time.</param>
    public void Step(long ledTerm, TimeSpan now)
    {
        Replica[] running = Array.FindAll(set.Replicas.ToArray(), static replica => replica is { IsRunning: true, Record.IsUsed: true });
        if ((CanCommit && set.PublishedIndex < _lastIndex) || Array.Exists(running, static replica => !replica.IsVerified)) return;
        if (Array.Exists(running, NeedsLastHash) || Array.Exists(running, HasShortCommands)) return;
        if (_hashDeadline is null || Array.Exists(running, replica => replica.IsBusy && IsNeededByOtherBuilds(replica)))
            _hashDeadline = now + (2 * options.DigestInterval);
        if (now < _hashDeadline && Array.Exists(running, ExpectsHash)) return;
        IsDone = true;
        if (!options.Snapshots.IsEnabled) return;
        bool hasUncommitted = raft.Term == ledTerm && !CanCommit && raft.CommitIndex < raft.Log.LastIndex;
        set.AbandonedTerm = hasUncommitted && Array.Exists(running, static replica => replica.LoggedBuild != 0) ? ledTerm : null;
        if (set.AbandonedTerm is null && !Array.Exists(running, NeedsSnapshot)) return;
        foreach (Replica replica in running)
        {
            replica.KeepsSavedState = MustKeepSavedState(replica);
            replica.WantsSnapshot = HasRequestedSnapshot = true;
        }
    }

    /// <summary>Returns whether a restart would execute a step that no hash confirms. The files of a durable state machine contain its steps already.</summary>
    private static bool LacksHash(Replica replica, long throughIndex = long.MaxValue) => !replica.IsSavedByReference
        && replica.History.StepsAfter(replica.HashedIndex).Any(step => step.Index <= throughIndex && replica.DependsOnBuild(step));

    /// <summary>Returns whether a database is still executing commands from before the stop. A long one runs again after the restart.</summary>
    private bool HasShortCommands(Replica replica) => replica.Backlog is { IsStalled: false } backlog && backlog.Holds(_lastIndex);

    private bool IsUp(NodeId voter) => voter == raft.Id || isConnected(voter);

    /// <summary>The other voters may be stopping too, so a node that prefers a hash to a snapshot stays briefly to help them agree on one.</summary>
    private bool ExpectsHash(Replica replica) => !replica.IsDisputed && replica.CanAgreeOnHash(IsUp)
        && (IsNeededByOtherBuilds(replica) || (replica.MayBeRolledBack && LacksHash(replica, _lastIndex)));

    private bool MustKeepSavedState(Replica replica) => !replica.IsSavedByReference && (replica.IsDisputed
        || (replica.MayBeRolledBack && (!LacksHash(replica) || CanOthersAgree(replica))));

    private bool CanOthersAgree(Replica replica) => !IsNeededByOtherBuilds(replica) && replica.CanAgreeOnHash(voter => voter != raft.Id && isConnected(voter));

    private bool NeedsLastHash(Replica replica) =>
        CanCommit && set.Registry.Voters.Length == 1 && !(options.Snapshots.IsEnabled && IsAlwaysSaved(replica)) && LacksHash(replica);

    private bool NeedsSnapshot(Replica replica)
    {
        if (MustKeepSavedState(replica)) return false;

        // A snapshot that was written during a halt contains an earlier state, and the commands to replay on it.
        long savedIndex = Math.Min(replica.LastGoodState?.Index ?? long.MaxValue, raft.Snapshot.Last.Index);
        return LacksHash(replica) || (IsAlwaysSaved(replica)
            && replica.History.StepsAfter(savedIndex).Any(static step => step.Kind is StepKind.Command or StepKind.Service));
    }

    /// <summary>The next version of a custom state machine may write its state in another format, and then cannot reproduce any hash in the log.</summary>
    private bool IsAlwaysSaved(Replica replica) => replica is { IsSavedByReference: false, MayBeRolledBack: false }
        && (AcceptsEdits || replica is { LoggedBuild: not 0, IsConfirmedByState: true, Code.Service: null });
}
