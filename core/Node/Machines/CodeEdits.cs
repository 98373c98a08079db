using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Lets a developer edit a state machine's code between two runs without declaring a new version. Versions protect other members and an archive, which must
/// apply the same commands with other code (U7). A cluster of one member without continuous backup has neither. Use it only on the event loop.
/// </summary>
/// <param name="set">The node's state machines.</param>
/// <param name="raft">The node's protocol state.</param>
/// <param name="options">The node's options.</param>
internal sealed class CodeEdits(StateMachineSet set, RaftNode raft, NodeOptions options)
{
    /// <summary>The names of the commands and members that each replica's code has added, from when the node notices them until the log records them.</summary>
    private readonly Dictionary<Replica, string[]> _unrecorded = [];
    private readonly long _lastIndexAtStartup = raft.Log.LastIndex;

    /// <summary>The value of <see cref="StateMachineSet.Changes"/> for which <see cref="_unrecorded"/> is valid.</summary>
    private int? _changes;

    /// <summary>The data directory that a developer can delete to start again, or null if this cluster does not accept edits.</summary>
    public string? Directory => raft.Membership.Members.Length == 1 ? options.DevelopmentDirectory : null;

    /// <summary>
    /// Whether the code may have been edited, and its replay has not been compared with every hash in the log. A snapshot would then make a wrong replay
    /// permanent (U6). After a kill, the node applies its last entries only after the election, and the newest hash is often among them.
    /// </summary>
    public bool IsReplayUnverified(long appliedIndex, bool areReplicasVerified) => Directory is not null && set.LocalMachines.Count > 0
        && (appliedIndex < Math.Min(_lastIndexAtStartup, raft.Log.LastIndex) || !areReplicasVerified);

    /// <summary>Checks the conditions that keep edited code from applying old commands on another node or during a restore.</summary>
    public void CheckStartup(bool hasArchive)
    {
        if (options.DevelopmentDirectory is null) return;
        Invariant.Holds(!hasArchive, "a node with continuous backup accepts no edits (U7)");

        // Every edit needs a restart. Startup makes the first stored entry the log's base if the snapshot covers it, so a new member gets a snapshot.
        Invariant.Holds(raft.Snapshot.Last.Index == 0 || raft.Log.Base.Index > 0,
            "a new member cannot replay the commands that a snapshot covered at startup (U7)", raft.Snapshot.Last, raft.Log.Base);
    }

    /// <summary>Whether the code has new words (names of commands or of their members) that the cluster is about to accept.</summary>
    public bool HasNewWords(Replica replica) => MayAccept(replica) && NewWordsOf(replica).Any();

    /// <summary>Returns the command that makes the cluster accept the code's new words, or null if none is needed now.</summary>
    public MachineControl? CommandFor(Replica replica) =>
        _unrecorded.ContainsKey(replica) && HasNewWords(replica) && set.Registry.CodeOf(raft.Id, replica.Name) is { } announced
        && announced.Words.SequenceEqual(set.LocalMachines[replica.Name].Words) ? new MachineControl.AcceptEdit(replica.Name) : null;

    /// <summary>Notices what the code has added, and reports it when the log has recorded it. Call it only after the node has replayed its log.</summary>
    public void Tick()
    {
        if (Directory is null || _changes == set.Changes) return;
        _changes = set.Changes;
        foreach (Replica replica in set.Replicas)
        {
            // A replica that is confirming another build's commands resumes without a change to the registry.
            if (!replica.IsRunning) _changes = null;
            if (!MayAccept(replica)) continue;
            IEnumerable<string> members = replica.Code!.Defaults?.Declared.Keys.Except(replica.Record.Code.Defaults.Keys) ?? [];
            string[] added = [.. NewWordsOf(replica).Union(members)];
            if (added.Length > 0) _ = _unrecorded.TryAdd(replica, added);
            else if (_unrecorded.Remove(replica, out string[]? accepted)) set.QueueEvent(new MachineEditAccepted(replica.Name, accepted));
        }
    }

    private bool MayAccept(Replica replica) => Directory is not null && EntryRules.Of(set.Level).AcceptsCodeEdits
        && replica is { IsRunning: true, Record.IsUsed: true, Code: { } code } && code.Version == replica.Record.Code.Version;

    private static IEnumerable<string> NewWordsOf(Replica replica) =>
        replica.Code?.Commands?.Words.Where(word => !replica.Record.Code.Knows(Vocabulary.HashOf(word))) ?? [];
}
